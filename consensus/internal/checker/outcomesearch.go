package checker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/proto/consistency"
)

var errPartTooLarge = errors.New("the part has more outcomes than a coordinator holds")

// outcomeSearch reads and judges the outcomes for one run of an OutcomeComparison.
//
// The outcomes of a large cluster do not fit in memory, and for each part of them the workers must hash all ids again. To need
// few parts, the search first selects the transactions that matter, and then keeps only their records. It halves a part that is
// still too large.
type outcomeSearch struct {
	OutcomeComparison
	sources  []source
	total    int    // the outcomes of all sources
	answers  []bool // by participant: it has a source, which has answered each request
	findings *findings
}

func newOutcomeSearch(c OutcomeComparison, sources []source) *outcomeSearch {
	c.PartOutcomes = cmp.Or(c.PartOutcomes, partOutcomes)
	s := &outcomeSearch{
		OutcomeComparison: c, sources: sources, answers: make([]bool, len(c.Participants)), findings: newFindings(c.Participants, c.IgnoredUntil),
	}
	for _, from := range sources {
		s.total += from.count
		s.answers[from.participant] = true
	}
	return s
}

// search judges the transactions of a part.
func (s *outcomeSearch) search(ctx context.Context, part consistency.Part) error {
	records, err := s.selectedRecords(ctx, part)
	if errors.Is(err, errPartTooLarge) {
		if err := s.search(ctx, consistency.Part{Number: part.Number, Of: 2 * part.Of}); err != nil {
			return err
		}
		return s.search(ctx, consistency.Part{Number: part.Number + part.Of, Of: 2 * part.Of})
	}
	slices.SortFunc(records, func(a, b record) int {
		return cmp.Or(strings.Compare(a.Txn, b.Txn), cmp.Compare(a.participant, b.participant))
	})
	s.findings.search(records)
	return err
}

// selectedRecords returns all records of the transactions that matter. Those are the transactions of the tablets in Only, or
// else the ones with an abort, which each partial commit has. A small cluster needs no selection.
func (s *outcomeSearch) selectedRecords(ctx context.Context, part consistency.Part) (_ []record, err error) {
	all := func(consistency.Outcome) bool { return true }
	var selected []record
	switch {
	case len(s.Only) > 0:
		selected, err = s.list(ctx, s.sourcesOf(s.Only), part, all)
	case s.total <= s.PartOutcomes:
		return s.list(ctx, s.sources, part, all)
	default:
		selected, err = s.list(ctx, s.sources, part, func(o consistency.Outcome) bool { return o.Ending != consistency.Committed })
	}
	if err != nil || len(selected) == 0 {
		return nil, err
	}
	ids := map[string]bool{}
	for _, r := range selected {
		ids[r.Txn] = true
	}
	return s.list(ctx, s.sources, part, func(o consistency.Outcome) bool { return ids[o.Txn] })
}

func (s *outcomeSearch) sourcesOf(tablets []catalog.TabletID) []source {
	wanted := map[catalog.TabletID]bool{}
	for _, id := range tablets {
		wanted[id] = true
	}
	return slices.DeleteFunc(slices.Clone(s.sources), func(from source) bool { return !wanted[s.Participants[from.participant].Group] })
}

// list reads the outcomes of one part from some sources, which are ordered by node, and returns those that keep accepts.
func (s *outcomeSearch) list(
	ctx context.Context, sources []source, part consistency.Part, keep func(consistency.Outcome) bool,
) (records []record, _ error) {
	divisible := part.Of <= uint64(s.total) // No division separates the records of one transaction.
	for len(sources) > 0 {
		node, position, expected := sources[0].node, map[catalog.TabletID]int{}, 0
		request := consistency.Request{Step: consistency.ListOutcomes, Part: part, OnDemand: s.OnDemand}
		for len(sources) > 0 && sources[0].node == node && expected < replyOutcomes && len(request.Groups) < requestGroups {
			group := s.Participants[sources[0].participant].Group
			position[group], request.Groups = sources[0].participant, append(request.Groups, group)
			expected, sources = expected+sources[0].count/int(part.Of), sources[1:]
		}
		reply, err := s.send(ctx, listTimeout, node, request)
		for _, g := range reply.Found().Outcomes {
			at := position[g.Group]
			delete(position, g.Group)
			err = cmp.Or(err, g.Each(func(o consistency.Outcome) {
				if keep(o) {
					records = append(records, record{o, at})
				}
			}))
		}
		if err != nil {
			return nil, fmt.Errorf("reading the outcomes of transactions on node %d: %w", node, err)
		}
		for _, at := range position { // These replicas have stopped since they were counted.
			s.answers[at] = false
		}
		if len(records) > s.PartOutcomes && divisible {
			return nil, errPartTooLarge
		}
	}
	return records, nil
}
