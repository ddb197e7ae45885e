package checker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/consistency"
)

const (
	// partOutcomes is about how many outcomes a coordinator holds at once, in about 25 MB.
	partOutcomes = 1 << 18
	// replyOutcomes is the number of outcomes from which a request takes no further group.
	replyOutcomes = 1 << 14
	// requestGroups bounds the groups of one request.
	requestGroups = 4096
	// listTimeout bounds one ListOutcomes, which waits for the rate of background checks.
	listTimeout = time.Minute
)

// Participant is a Raft group that may have taken part in transactions.
type Participant struct {
	Group catalog.TabletID
	Table *catalog.Table // nil for the meta group
	Nodes []catalog.NodeID
}

// OutcomeComparison is the coordinator's part in a search for partial commits. Outcomes are final, so it needs no common log
// index, and reads any one replica of each group.
type OutcomeComparison struct {
	Send func(ctx context.Context, to catalog.NodeID, request consistency.Request) (consistency.Reply, error)
	// Participants has the tablets of each table in their order.
	Participants []Participant
	IgnoredUntil uint64 // see consistency.IgnoredUntil
	OnDemand     bool
	PartOutcomes int // replaces partOutcomes if it is not 0
}

// source is the replica that is read for a participant.
type source struct {
	participant int // position in OutcomeComparison.Participants
	node        catalog.NodeID
	count       int
}

// Run returns the findings by tablet, after it has told their replicas. complete is false if a group had no replica that
// answered, or a replica has missed its finding. What the other groups show is valid all the same.
func (c OutcomeComparison) Run(ctx context.Context) (found []consistency.PartialCommits, complete bool, err error) {
	sources := c.chooseSources(ctx)
	total := 0
	for _, s := range sources {
		total += s.count
	}
	findings := newFindings(c.Participants, c.IgnoredUntil)
	parts := uint64(total/cmp.Or(c.PartOutcomes, partOutcomes) + 1)
	for number := range parts {
		records, err := c.list(ctx, sources, consistency.Part{Number: number, Of: parts})
		if err != nil {
			return nil, false, err
		}
		findings.search(records)
	}
	found = findings.list()
	told := c.tell(ctx, found)
	return found, told && len(sources) == len(c.Participants), context.Cause(ctx)
}

// chooseSources asks all replicas how many outcomes they have, and takes the one with the most for each group.
func (c OutcomeComparison) chooseSources(ctx context.Context) []source {
	hosted, position := map[catalog.NodeID][]catalog.TabletID{}, map[catalog.TabletID]int{}
	for i, p := range c.Participants {
		position[p.Group] = i
		for _, node := range p.Nodes {
			hosted[node] = append(hosted[node], p.Group)
		}
	}
	nodes := slices.Sorted(maps.Keys(hosted))
	counts := make([][]consistency.GroupOutcomes, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		all.Go(func() { counts[i] = c.count(ctx, node, hosted[node]) })
	}
	all.Wait()
	best := map[int]source{}
	for i, node := range nodes {
		for _, g := range counts[i] {
			at, asked := position[g.Group]
			if other, known := best[at]; asked && (!known || g.Count > other.count) {
				best[at] = source{at, node, g.Count}
			}
		}
	}
	return slices.SortedFunc(maps.Values(best), func(a, b source) int {
		return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.participant, b.participant))
	})
}

// count returns what a node answers until its first failure. Other replicas stand in for the rest.
func (c OutcomeComparison) count(ctx context.Context, node catalog.NodeID, groups []catalog.TabletID) (counts []consistency.GroupOutcomes) {
	for some := range slices.Chunk(groups, requestGroups) {
		reply, err := c.send(ctx, StepTimeout, node, consistency.Request{Step: consistency.CountOutcomes, Groups: some})
		if err != nil {
			break
		}
		counts = append(counts, reply.Outcomes...)
	}
	return counts
}

// list reads the outcomes of one part from all sources, which are ordered by node.
func (c OutcomeComparison) list(ctx context.Context, sources []source, part consistency.Part) (records []record, _ error) {
	for len(sources) > 0 {
		node, position, expected := sources[0].node, map[catalog.TabletID]int{}, 0
		request := consistency.Request{Step: consistency.ListOutcomes, Part: part, OnDemand: c.OnDemand}
		for len(sources) > 0 && sources[0].node == node && expected < replyOutcomes && len(request.Groups) < requestGroups {
			group := c.Participants[sources[0].participant].Group
			position[group], request.Groups = sources[0].participant, append(request.Groups, group)
			expected, sources = expected+sources[0].count/int(part.Of), sources[1:]
		}
		reply, err := c.send(ctx, listTimeout, node, request)
		for _, g := range reply.Outcomes {
			at := position[g.Group]
			err = cmp.Or(err, g.Each(func(o consistency.Outcome) { records = append(records, record{o, at}) }))
		}
		if err != nil {
			return nil, fmt.Errorf("reading the outcomes of transactions on node %d: %w", node, err)
		}
	}
	slices.SortFunc(records, func(a, b record) int {
		return cmp.Or(strings.Compare(a.Txn, b.Txn), cmp.Compare(a.participant, b.participant))
	})
	return records, nil
}

// tell sends the findings to the replicas of their tablets, and reports whether all have got them.
func (c OutcomeComparison) tell(ctx context.Context, found []consistency.PartialCommits) (told bool) {
	last := map[catalog.TabletID]uint64{}
	for _, f := range found {
		last[f.Tablet] = f.Last
	}
	notes := map[catalog.NodeID][]consistency.PartialCommits{}
	for _, p := range c.Participants {
		if last[p.Group] == 0 {
			continue
		}
		for _, node := range p.Nodes {
			notes[node] = append(notes[node], consistency.PartialCommits{Tablet: p.Group, Last: last[p.Group]})
		}
	}
	told = true
	for _, node := range slices.Sorted(maps.Keys(notes)) {
		for some := range slices.Chunk(notes[node], requestGroups) {
			if _, err := c.send(ctx, StepTimeout, node, consistency.Request{Step: consistency.NotePartial, Partial: some}); err != nil {
				told = false
				break
			}
		}
	}
	return told
}

func (c OutcomeComparison) send(ctx context.Context, timeout time.Duration, to catalog.NodeID, request consistency.Request) (consistency.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return c.Send(ctx, to, request)
}
