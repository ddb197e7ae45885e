package consensus

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"skein/catalog"
	"skein/consensus/internal/checker"
	"skein/consensus/internal/ledger"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/machine"
	"skein/internal/proto/consistency"
	"skein/storage"
)

// outcomeComparer searches for partial commits, and serves the steps of other nodes' searches. See checker.OutcomeComparison.
// The leader of the meta group searches in the background. It keeps its schedule only in memory, so each start of the cluster
// leads to a search.
type outcomeComparer struct {
	host *Host
	turn *semaphore.Weighted // one search at a time, which bounds their memory

	last       atomic.Int64 // the end of the last search of all tablets, in Unix milliseconds
	incomplete atomic.Bool  // it has missed a replica
}

func (c *outcomeComparer) interval() time.Duration {
	if !consistency.ComparesOutcomes(c.host.localMetadata()) {
		return 0
	}
	return c.host.checks.comparer.interval()
}

func (c *outcomeComparer) tasks() []checkTask {
	if !c.host.Meta().IsLeader() {
		return nil
	}
	return []checkTask{{group: catalog.MetaGroupID, last: c.last.Load(), urgent: c.incomplete.Load()}}
}

func (c *outcomeComparer) check(ctx context.Context, _ catalog.TabletID) {
	if _, err := c.compare(ctx, nil, false); err != nil && ctx.Err() == nil {
		c.host.log.Warn("comparing the outcomes of transactions failed", "error", err)
	}
}

// compare searches among the transactions of some tablets, or among all if only is empty.
func (c *outcomeComparer) compare(ctx context.Context, only []catalog.TabletID, onDemand bool) (consistency.Reply, error) {
	if err := c.turn.Acquire(ctx, 1); err != nil {
		return consistency.Reply{}, err
	}
	defer c.turn.Release(1)
	meta := c.host.localMetadata()
	report, err := checker.OutcomeComparison{
		Send: c.host.checks.comparer.Send, Participants: participantsOf(meta), Only: only,
		IgnoredUntil: consistency.IgnoredUntil(meta), OnDemand: onDemand,
	}.Run(ctx)
	if err != nil {
		return consistency.Reply{}, err
	}
	report.Unread = withoutDeletedTables(report.Unread, c.host.localMetadata())
	if len(only) == 0 {
		c.last.Store(time.Now().UnixMilli())
		c.incomplete.Store(len(report.Unread) > 0 || !report.Told)
	}
	for _, f := range report.Found {
		c.host.log.Error("the participants of a transaction disagree", "tablet", uint64(f.Tablet), "transactions", f.Count, "detail", f.Example)
	}
	return report.Reply(), nil
}

// participantsOf lists the meta group and all tablets. A dropped table counts until its history ends, because it may be the
// only one to remember a commit.
func participantsOf(meta *metastore.MetaSnapshot) []checker.Participant {
	all := []checker.Participant{{Group: catalog.MetaGroupID}}
	for _, n := range meta.InUse() {
		all[0].Nodes = append(all[0].Nodes, n.ID)
	}
	metastore.EachTable(meta, func(table *catalog.Table) {
		for _, tablet := range table.Tablets {
			p := checker.Participant{Group: tablet.ID, Table: table}
			for _, replica := range tablet.Replicas {
				p.Nodes = append(p.Nodes, replica.Node)
			}
			all = append(all, p)
		}
	})
	return all
}

// withoutDeletedTables omits the tablets of tables that were deleted during a search. Their outcomes are gone.
func withoutDeletedTables(unread []checker.Participant, meta *metastore.MetaSnapshot) []checker.Participant {
	exists := map[catalog.TableID]bool{}
	metastore.EachTable(meta, func(table *catalog.Table) { exists[table.ID] = true })
	return slices.DeleteFunc(unread, func(p checker.Participant) bool { return p.Table != nil && !exists[p.Table.ID] })
}

// read answers CountOutcomes and ListOutcomes. It leaves out the groups that have no running replica here.
func (c *outcomeComparer) read(ctx context.Context, request consistency.Request) (answers []consistency.GroupOutcomes, _ error) {
	if request.Step == consistency.CountOutcomes {
		c.awaitReplicas(ctx, request.Groups)
	}
	for _, group := range request.Groups {
		answer, hosted := c.readGroup(group, request)
		if hosted {
			answers = append(answers, answer)
		}
		if request.Step == consistency.ListOutcomes && !request.OnDemand {
			_ = c.host.checks.rate.wait(ctx, len(answer.Encoded)) // It fails only when ctx ends.
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
	}
	return answers, nil
}

// awaitReplicas gives the replicas of new tablets a moment to start. A search reads all tables, so the creation of any one
// would otherwise leave the checks of all others incomplete.
func (c *outcomeComparer) awaitReplicas(ctx context.Context, groups []catalog.TabletID) {
	pending := slices.Clone(groups)
	c.host.awaitChanges(ctx, startTimeout, func() bool {
		pending = slices.DeleteFunc(pending, c.hasStartedOrFailed)
		return len(pending) == 0
	})
}

func (c *outcomeComparer) hasStartedOrFailed(group catalog.TabletID) bool {
	if group == catalog.MetaGroupID {
		return true
	}
	_, err := c.host.running(group)
	return err == nil || permanentFailure(err)
}

func (c *outcomeComparer) readGroup(group catalog.TabletID, request consistency.Request) (_ consistency.GroupOutcomes, hosted bool) {
	counts := request.Step == consistency.CountOutcomes
	var list []consistency.Outcome
	if group == catalog.MetaGroupID {
		list, hosted = c.metaCommits(request.Part)
	} else if tablet, running := c.host.Tablet(group); running && counts {
		return consistency.GroupOutcomes{Group: group, Count: storage.CountOutcomes(tablet)}, true
	} else if running {
		list, hosted = storage.Outcomes(tablet, request.Part.Has), true
	}
	answer := consistency.GroupOutcomes{Group: group, Count: len(list)}
	if !counts {
		answer.Encoded = consistency.EncodeOutcomes(list)
	}
	return answer, hosted
}

// metaCommits omits the meta group's aborts. It also records one when it is asked for a dropped primary, and the participants
// may then find a commit elsewhere.
func (c *outcomeComparer) metaCommits(part consistency.Part) (list []consistency.Outcome, readable bool) {
	err := inspect(c.host.Meta().sm, func(s *machine.State) error {
		for txn, timestamp := range machine.Commits(s) {
			if part.Has(txn) {
				list = append(list, consistency.Outcome{Txn: txn, Ending: consistency.Committed, Time: timestamp})
			}
		}
		return nil
	})
	return list, err == nil
}

// note records findings with the local replicas. They stay when the tablets evict the outcomes.
func (c *outcomeComparer) note(found []consistency.PartialCommits) {
	finalized := c.host.clusterVersion().Open(compat.OutcomeChecks)
	for _, f := range found {
		c.host.ledger.Update(f.Tablet, c.host.ledger.Get(f.Tablet).Replica, func(record *ledger.Record) {
			record.PartialCommit, record.StoresPartialCommit = max(record.PartialCommit, f.Last), finalized
		})
	}
}
