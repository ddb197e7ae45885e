package checker

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/proto/consistency"
)

const (
	// partOutcomes is about how many outcomes a coordinator holds at once, in about 25 MB. Their ids take as much again.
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
	// Only limits the search to the transactions that these tablets remember, unless it is empty.
	Only         []catalog.TabletID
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

// OutcomeReport is the result of a search.
type OutcomeReport struct {
	Found   []consistency.PartialCommits // by tablet
	Remarks []consistency.PartialCommits // on disagreements that are or may be harmless, of which no replica is told
	Unread  []Participant                // no replica has answered for these; what the others show is valid all the same
	Told    bool                         // all replicas have got their findings
}

// Reply returns the answer to CompareOutcomes.
func (r OutcomeReport) Reply() consistency.Reply {
	reply := consistency.Reply{Search: &consistency.SearchReply{Partial: slices.Concat(r.Found, r.Remarks)}}
	if len(r.Unread) > 0 {
		reply.Status, reply.Detail = consistency.Incomplete, "no replica of "+r.Unread[0].String()+" answers"
	}
	return reply
}

// Run searches, and tells the replicas of the affected tablets.
func (c OutcomeComparison) Run(ctx context.Context) (report OutcomeReport, err error) {
	s := newOutcomeSearch(c, c.chooseSources(ctx))
	if err := s.search(ctx, consistency.Part{Of: 1}); err != nil {
		return report, err
	}
	report.Found, report.Remarks = s.findings.list()
	for i, p := range c.Participants {
		if !s.answers[i] {
			report.Unread = append(report.Unread, p)
		}
	}
	report.Told = c.tell(ctx, report.Found)
	return report, context.Cause(ctx)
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
		counts = append(counts, reply.Found().Outcomes...)
	}
	return counts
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
