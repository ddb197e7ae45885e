package checker

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/proto/consistency"
)

const (
	// StepTimeout bounds every step but the computing of a checksum.
	StepTimeout = 10 * time.Second
	// maxRounds leaves room for a difference, its confirmation, and two rounds that an ALTER TABLE has spoiled.
	maxRounds = 4
	// After the first answer to a step, the other members get stragglerTime plus stragglerFactor times what that took. A
	// disk that hangs would otherwise end all comparisons of the coordinator.
	stragglerTime, stragglerFactor = 10 * time.Minute, 10
)

// Group is a Raft group as one version of the metadata describes it.
type Group struct {
	Members                       []catalog.Replica
	MetadataVersion, TableVersion uint64
}

// Cluster is what a coordinator needs of its node.
type Cluster interface {
	// Describe reads the local metadata. With latest, the read is linearizable.
	Describe(ctx context.Context, group catalog.TabletID, latest bool) (Group, error)
	// Mark replicates the log entry of a check.
	Mark(ctx context.Context, group catalog.TabletID, check uint64) error
	// Send runs a step on a node, which may be this one.
	Send(ctx context.Context, to catalog.NodeID, request consistency.Request) (consistency.Reply, error)
}

// Comparison is the coordinator's part in comparing one group.
type Comparison struct {
	Cluster  Cluster
	Group    catalog.TabletID
	OnDemand bool // see consistency.Request
}

// Run compares the replicas, and tells them their verdicts.
func (c Comparison) Run(ctx context.Context) (consistency.Reply, error) {
	group, err := c.Cluster.Describe(ctx, c.Group, false)
	if err != nil {
		return consistency.Reply{}, err
	}
	var suspected round
	var lastVoter uint64 // A repair or a move can copy one side of a difference between two rounds.
	for range maxRounds {
		answers := c.collect(ctx, group)
		if ctx.Err() != nil {
			return consistency.Reply{}, context.Cause(ctx)
		}
		if lastVoter == 0 && answers.differ() {
			lastVoter = answers.newestMember()
		}
		for i := range answers {
			answers[i].lastVoter = cmp.Or(answers[i].lastVoter, lastVoter)
		}
		if !answers.differ() {
			return c.conclude(ctx, answers), nil
		}
		if group, err = c.Cluster.Describe(ctx, c.Group, true); err != nil {
			return consistency.Reply{}, err
		}
		if !answers.comparable(group) {
			continue
		}
		if answers.confirms(suspected) && answers.hasMembersOf(group) {
			return c.conclude(ctx, answers), nil
		}
		suspected = answers
	}
	if suspected.result().Status == consistency.Inconsistent { // That verdict deletes nothing, so it needs no confirmation.
		return c.conclude(ctx, suspected), nil
	}
	return consistency.Reply{Status: consistency.Incomplete, Detail: "the table's definition or its replicas kept changing"}, nil
}

// collect asks all members for their checksums.
func (c Comparison) collect(ctx context.Context, group Group) round {
	answers, check := make(round, len(group.Members)), rand.Uint64()
	for i, member := range group.Members {
		answers[i].member = member
	}
	beginning, cancel := context.WithTimeout(ctx, StepTimeout)
	defer cancel()
	c.ask(beginning, answers, consistency.Request{Step: consistency.Begin, Check: check, MetadataVersion: group.MetadataVersion})
	sum := consistency.Request{Step: consistency.Sum, Check: check, OnDemand: c.OnDemand, AtEntry: answers.differ()}
	var unmarked error
	if sum.AtEntry {
		marking, cancel := context.WithTimeout(ctx, StepTimeout)
		defer cancel()
		unmarked = c.Cluster.Mark(marking, c.Group, check)
	}
	sum.Abandon = unmarked != nil
	c.ask(ctx, answers, sum)
	for _, a := range answers.given() {
		a.err = unmarked
	}
	return answers
}

// ask sends a step to the members that have answered so far, and stores their new answers.
func (c Comparison) ask(ctx context.Context, answers round, request consistency.Request) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began, stragglers := time.Now(), time.AfterFunc(math.MaxInt64, cancel)
	defer stragglers.Stop()
	answered := sync.OnceFunc(func() { stragglers.Reset(stragglerTime + stragglerFactor*time.Since(began)) })
	var all sync.WaitGroup
	for _, a := range answers.given() {
		addressed := request
		addressed.Group, addressed.Replica = c.Group, a.member.ID
		all.Go(func() {
			reply, err := c.Cluster.Send(ctx, a.member.Node, addressed)
			a.state, a.lastVoter, a.err = reply.State, reply.LastVoter, err
			if err == nil {
				answered()
			}
		})
	}
	all.Wait()
}

// conclude delivers the verdicts. The minority gets its verdict first. If that fails, the majority gets none, so that the
// comparison remains due.
func (c Comparison) conclude(ctx context.Context, answers round) consistency.Reply {
	ctx, cancel := context.WithTimeout(ctx, StepTimeout)
	defer cancel()
	result := answers.result()
	for _, verdict := range []consistency.Status{consistency.Diverged, consistency.Inconsistent, consistency.Consistent} {
		judged := slices.DeleteFunc(slices.Clone(answers), func(a answer) bool { return answers.verdict(a) != verdict })
		c.ask(ctx, judged, consistency.Request{Step: consistency.Judge, Verdict: verdict, LastVoter: answers.lastVoter()})
		if verdict != consistency.Consistent && len(judged.given()) < len(judged) {
			result.Detail += "; a replica has not received its verdict, so run the check again"
			break
		}
	}
	return result
}
