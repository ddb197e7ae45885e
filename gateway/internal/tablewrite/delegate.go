package tablewrite

import (
	"context"
	"errors"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/internal/base/writepath"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sqlstate"
)

// betweenWorkers is the path of rows that the workers of a query stage, and that the gateway never sees.
type betweenWorkers struct{}

func (betweenWorkers) name() writepath.Name { return writepath.BetweenWorkers }

// send has nothing left to do after Delegate.
func (betweenWorkers) send(context.Context, *Writer) error { return nil }

func (w *Writer) delegated() bool {
	_, ok := w.path.(betweenWorkers)
	return ok
}

// ErrOutgrown ends a delegated write that has reached the size at which its table should have more tablets. The caller
// aborts the write, and restarts it with Expected.Outgrown.
var ErrOutgrown = errors.New("the write has outgrown its only tablet")

// Expected is the size that a delegated write is expected to have.
type Expected struct {
	Rows, Bytes uint64 // as the planner estimates them
	// Read is the number of stored rows that the query reads. An estimate far above it is capped, because tablets that
	// were created for a wrong estimate remain.
	Read uint64
	// Outgrown says that an earlier attempt ended with ErrOutgrown.
	Outgrown bool
}

// trustedThresholds is how many times SpreadPolicy.Restart an estimate may exceed Expected.Read.
const trustedThresholds = 64

// size returns what the write is expected to add to its table.
func (e Expected) size(policy metastore.SpreadPolicy) metastore.Size {
	size := metastore.Size{Rows: e.Rows, Bytes: e.Bytes / assumedCompression}
	if most := float64(e.Read) + trustedThresholds*float64(policy.Restart().Rows); float64(e.Rows) > most {
		size = metastore.Size{Rows: uint64(most), Bytes: uint64(float64(size.Bytes) * most / float64(e.Rows))}
	}
	if e.Outgrown {
		size.Rows = max(size.Rows, policy.Restart().Rows)
	}
	return size
}

// Spread adds or splits tablets before a delegated write, whose tablets cannot change
// while it runs. If that fails, the write uses the tablets that exist.
func (w *Writer) Spread(ctx context.Context, e Expected) error {
	if !w.follow(w.cluster.Current()) {
		return cluster.TabletsChanged(w.table)
	}
	err := w.awaitLastTablet(ctx, statusTimeout)
	if err != nil {
		return err
	}
	policy, automatic := w.snap.Meta.SpreadPolicy(w.table)
	switch size := e.size(policy); {
	case !automatic:
	case w.table.Keyless():
		w.run.end = w.table.Tablets[len(w.parts)-1].ID
		if want := w.wantedTablets(policy, size); want > len(w.parts) && w.mayAddTablets() {
			err = w.addTablets(ctx, want)
		}
	case w.awaitsSpread(w.isSubtransaction()) && policy.Weight(size) >= 1:
		if e.Outgrown { // The size is only a lower bound.
			policy = policy.Wide()
		}
		parts, _ := policy.FirstSplit(size)
		err = w.splitOnlyTablet(ctx, w.table.EvenSplitter(&w.table.Tablets[0], parts))
	}
	if err != nil && ctx.Err() == nil {
		w.cfg.Logger.Warn("new tablets are not ready, the write continues without them", "table", w.table.QualifiedName(), "err", err)
	}
	if !w.follow(w.cluster.Current()) {
		return cluster.TabletsChanged(w.table)
	}
	return nil
}

// Target chooses the tablets of a delegated write.
func (w *Writer) Target(e Expected) *planner.WriteTarget {
	policy, _ := w.snap.Meta.SpreadPolicy(w.table)
	size := e.size(policy)
	to := &planner.WriteTarget{Table: w.table, Tablets: w.table.Tablets, RunRows: uint32(policy.Run(w.tableSize().Plus(size), runRows))}
	if w.awaitsSpread(w.isSubtransaction()) && policy.Weight(size) < 1 { // the estimate may be too low
		to.MaxRows, to.MaxBytes = policy.Restart().Rows, policy.Restart().Bytes*assumedCompression
	}
	switch {
	case !w.table.Keyless() || len(w.parts) == 1:
	case w.snap.KeepsOrder():
		w.appendTarget(to, w.run.end, size.Rows)
	default:
		to.Tablets = w.smallestTablets(policy, size, max(uint64(policy.Workers), size.Rows/uint64(to.RunRows)+1))
	}
	return to
}

// WritePlan runs the plan of a delegated write with a header, and passes the plan's output to report.
type WritePlan func(header *pb.WriteHeader, report func(*columnar.Batch) error) error

// Delegate lets workers stage all rows of the transaction.
func (w *Writer) Delegate(ctx context.Context, to *planner.WriteTarget, run WritePlan) error {
	header := w.header()
	var err error
	header.Authorization, err = w.txn.sign(ctx)
	if err != nil {
		return err
	}
	parts := make(map[catalog.TabletID]*writePart, len(to.Tablets))
	for _, t := range to.Tablets {
		parts[t.ID] = nil
	}
	for i, t := range w.table.Tablets {
		if _, chosen := parts[t.ID]; chosen {
			parts[t.ID] = w.part(i)
			w.parts[i].begun = true // A worker may begin it, so Abort must reach the tablet.
		}
	}
	w.path = betweenWorkers{}
	if err := w.pending.Note(ctx, w.cfg.Budget, w.table, nil, w.Assigns); err != nil {
		return err
	}
	w.txn.startHeartbeat(ctx)
	stop := w.txn.keepRenewing(ctx)
	err = run(header, func(b *columnar.Batch) error { return w.record(parts, b) })
	renewed := stop()
	if err != nil {
		return err
	}
	if renewed {
		w.txn.abortParts(w.partsWith(func(p *writePart) bool { return p.result == nil }))
	}
	for i, p := range w.parts {
		if p != nil && p.result == nil {
			w.parts[i] = nil
		}
	}
	if w.rows == 0 {
		w.txn.heartbeat.Stop()
	}
	if w.defersListing() {
		return nil
	}
	return w.listKeys(ctx)
}

// record notes what TabletWrite operators have staged.
func (w *Writer) record(parts map[catalog.TabletID]*writePart, b *columnar.Batch) error {
	b, err := batchutil.Compact(b)
	if err != nil {
		return err
	}
	for row := range b.Len {
		value := func(column int) int64 { return columnar.Values[int64](b.Cols[column])[row] }
		p, rows, segments := parts[catalog.TabletID(value(0))], value(1), value(2)
		switch {
		case p == nil || p.result != nil:
			return sqlstate.New(sqlstate.ProtocolViolation, "a worker sent an unexpected write result for tablet %d", value(0))
		case segments == 0:
			return ErrOutgrown
		}
		p.result = &pb.WriteResult{Rows: uint64(rows), Segments: uint32(segments)}
		w.rows += rows
	}
	return nil
}
