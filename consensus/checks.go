package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"skein/catalog"
	"skein/consensus/internal/checker"
	"skein/consensus/internal/ledger"
	"skein/internal/base/compat"
	"skein/internal/base/walltime"
	"skein/internal/proto/consistency"
	"skein/sqlstate"
	"skein/storage"
)

const (
	// onDemandSums is how many replicas a node reads at full speed at once. Each takes a core and one decoded column.
	onDemandSums = 2
	// startTimeout is how long a comparison waits for the metadata and the replica of a new tablet.
	startTimeout = 2 * time.Second
)

// Checks serves a node's steps in the comparisons of replicas, and reports on those and on its scrubs. It is safe for
// concurrent use.
type Checks struct {
	host       *Host
	scrubber   scrubber
	comparer   comparer
	outcomes   outcomeComparer
	pins       checker.Pins
	rate       byteRate // of background comparisons, whichever nodes coordinate them
	onDemand   *semaphore.Weighted
	swept      atomic.Uint64 // objects deleted from the bucket
	objectRate byteRate      // of the scrub of the bucket
}

func newChecks(h *Host) *Checks {
	rate := h.cfg.ScrubBytes
	if rate <= 0 {
		rate = defaultScrubBytes
	}
	return &Checks{
		host: h, rate: byteRate{perSecond: rate}, objectRate: byteRate{perSecond: rate}, onDemand: semaphore.NewWeighted(onDemandSums),
		scrubber: scrubber{host: h, rate: byteRate{perSecond: rate}},
		comparer: comparer{host: h, outcomes: map[consistency.Status]uint64{}, silent: map[catalog.NodeID]time.Time{}},
		outcomes: outcomeComparer{host: h, turn: semaphore.NewWeighted(1)},
	}
}

// ChecksOf returns a node's scrubs and comparisons.
func ChecksOf(n *Node) *Checks { return n.meta.host.checks }

// Connect gives the node a way to call Serve on other nodes. It compares nothing in the background before.
func (c *Checks) Connect(send sendStep) { c.comparer.remote.Store(&send) }

// CheckStats describes a node's scrubs and comparisons since its start.
type CheckStats struct {
	ScrubbedBytes uint64
	Comparisons   map[consistency.Status]uint64 // those that the node has coordinated
	// ScrubOverdue and ComparisonOverdue are the longest times for which a check has been due.
	ScrubOverdue, ComparisonOverdue time.Duration
}

// Stats returns the current figures.
func (c *Checks) Stats() CheckStats {
	return CheckStats{c.scrubber.bytes.Load(), c.comparer.counts(), overdue(&c.scrubber), overdue(&c.comparer)}
}

// MetaFindings returns what is known about the local replica of the meta group.
func (c *Checks) MetaFindings() consistency.Findings {
	return c.host.ledger.Get(catalog.MetaGroupID).Findings
}

// Serve runs a step of a comparison.
func (c *Checks) Serve(ctx context.Context, request consistency.Request) (reply consistency.Reply, err error) {
	meta := c.host.Meta()
	if request.MetadataVersion > 0 { // A replica that stays behind uses another definition, which its answer tells.
		if _, err := meta.Watch(ctx, request.MetadataVersion-1, startTimeout); err != nil {
			return reply, err
		}
	}
	if err := checkGate(ctx, compat.ConsistencyChecks, meta.Local(), meta.Snapshot); err != nil {
		return reply, err
	}
	switch request.Step {
	case consistency.Compare:
		return c.compareWithObjects(ctx, request.Group)
	case consistency.Begin:
		reply.Index, err = c.begin(ctx, request)
	case consistency.Sum:
		reply.State, err = c.sum(ctx, request)
		reply.LastVoter = c.host.ledger.Get(request.Group).LastVoter
	case consistency.Judge:
		err = c.judge(request)
	case consistency.CompareOutcomes:
		return c.outcomes.compare(ctx, request.Groups, true)
	case consistency.CountOutcomes, consistency.ListOutcomes:
		reply.Search = new(consistency.SearchReply)
		reply.Search.Outcomes, err = c.outcomes.read(ctx, request)
	case consistency.NotePartial:
		c.outcomes.note(request.Partial)
	case consistency.ListObjects:
		reply.Objects = c.listObjects(request.Object)
	case consistency.VerifyObject:
		return c.verifyObject(ctx, request.Object, c.objectRate.wait)
	default:
		err = sqlstate.New(sqlstate.ProtocolViolation, "a comparison of replicas has no step %q", request.Step)
	}
	return reply, err
}

func (c *Checks) begin(ctx context.Context, request consistency.Request) (uint64, error) {
	if request.Group == catalog.MetaGroupID {
		return c.pins.Begin(request.Group, request.Check, c.host.Meta().sm.pin)
	}
	var r *replica
	var err error
	c.host.awaitChanges(ctx, startTimeout, func() bool {
		r, err = c.replica(request)
		return err == nil || permanentFailure(err)
	})
	if err != nil {
		return 0, err
	}
	return c.pins.Begin(request.Group, request.Check, func() (checker.Pinned, error) {
		return pinnedTablet{storage.PinRows(r.sm.tablet), r}, nil
	})
}

// replica returns the tablet replica that a request names. The error for a damaged one has the SQLSTATE XX001.
func (c *Checks) replica(request consistency.Request) (*replica, error) {
	r, err := c.host.running(request.Group)
	if err == nil && r.replica == request.Replica {
		return r, nil
	}
	if record := c.host.ledger.Get(request.Group); record.Replica == request.Replica && record.Damage != "" {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "%s", record.Damage)
	}
	if stored, _ := c.host.replicas.storedID(request.Group); stored != request.Replica || err == nil {
		err = fmt.Errorf("replica %d of tablet %d: %w", request.Replica, request.Group, ErrTabletNotHere)
	}
	return nil, err
}

func (c *Checks) sum(ctx context.Context, request consistency.Request) (state consistency.State, err error) {
	if request.Abandon {
		c.pins.Abandon(request.Group, request.Check)
		return state, nil
	}
	pinned, err := c.pins.Take(ctx, request.Group, request.Check, request.AtEntry)
	if err != nil {
		return state, err
	}
	defer pinned.Release()
	if !request.OnDemand {
		if err := c.rate.wait(ctx, checkOverheadBytes); err != nil {
			return state, err
		}
		return pinned.Sum(ctx, c.rate.wait)
	}
	if err := c.onDemand.Acquire(ctx, 1); err != nil {
		return state, err
	}
	defer c.onDemand.Release(1)
	if tablet, ok := pinned.(pinnedTablet); ok {
		if err := c.scrubber.scrub(ctx, tablet.replica, new(storage.VerifyPosition), unpaced); err != nil {
			return state, err
		}
	}
	return pinned.Sum(ctx, unpaced)
}

// unpaced is the storage.Pace of full speed.
func unpaced(ctx context.Context, _ int) error { return context.Cause(ctx) }

// judge records a verdict. A tablet's replica that has diverged is rebuilt. The meta group's replicas have no such repair.
// Every role may read the findings, so they have neither row counts nor checksums.
func (c *Checks) judge(request consistency.Request) error {
	var conflict string
	switch {
	case request.Verdict == consistency.Consistent:
	case request.Verdict == consistency.Diverged && request.Group != catalog.MetaGroupID:
		r, err := c.replica(request)
		if err != nil {
			return err
		}
		c.host.damaged(r, errDiverged)
	case request.Verdict == consistency.Diverged:
		conflict = "the replica's records differ from those of the majority"
	case request.Verdict == consistency.Inconsistent:
		conflict = "the replicas differ, and no majority of them agrees"
	default:
		return sqlstate.New(sqlstate.ProtocolViolation, "a comparison of replicas has no verdict %q", request.Verdict)
	}
	c.host.ledger.Update(request.Group, request.Replica, func(record *ledger.Record) {
		record.Compared, record.Conflict = walltime.Now().UnixMilli(), conflict
		if request.Verdict != consistency.Inconsistent {
			record.LastVoter = 0
		} else if record.LastVoter == 0 {
			record.LastVoter = request.LastVoter
		}
	})
	return nil
}

// errDiverged is the cause of damage that a comparison has found.
var errDiverged = errors.New("the replica's rows differ from those of the majority")
