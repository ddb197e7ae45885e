package txn

import (
	"context"
	"log/slog"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/twophase"
	"skein/internal/base/batchsize"
	"skein/internal/types/rowid"
	"skein/planner"
	"skein/sqlstate"
)

// maxStaged bounds a transaction's segments in one tablet, with room for the commit's.
const maxStaged = rowid.MaxSegments - 8

// WriteSet holds the rows that a transaction has inserted, deleted and locked. The statement lock guards it.
//
// Invariants: the stack of a table has at most one layer per level, in the order of the levels. A level lists exactly
// the tables in which it has a layer. Every buffer is reserved in the budget. A subtransaction is aborted when the last
// layer that refers to it is dropped.
type WriteSet struct {
	id      string // of the transaction
	store   store
	readers readers
	budget  *exec.Budget
	log     *slog.Logger

	levels []tableIDs
	layers map[catalog.TableID][]*tableWrites // the stack of each table that it has written
	shares map[*pb.Subtransaction]int         // how many layers have a subtransaction, beyond the first
	taken  *takenRow                          // see TakeBuffered
	// running is how many of the last levels belong to calls of Write, and not to savepoints.
	running int
}

// store keeps the staged rows of a WriteSet.
type store interface {
	// latest returns a table with its present tablets. It fails if the table has changed otherwise.
	latest(written *catalog.Table) (*catalog.Table, error)
	// stage writes rows in a new subtransaction.
	stage(ctx context.Context, table *catalog.Table, rows []*columnar.Batch) ([]tablewrite.Staged, error)
	// read runs a scan on some subtransactions alone. Those of each tablet are one element of staged.
	read(ctx context.Context, scan *planner.Scan, staged []*pb.Uncommitted, emit func(*columnar.Batch) error) error
	// abort frees subtransactions in the background.
	abort([]twophase.Staged)
}

// readers are the running statements of a transaction.
type readers interface {
	// alone reports whether no statement runs beside the one that holds the statement lock.
	alone() bool
}

func newWriteSet(id string, staged store, running readers, budget *exec.Budget, log *slog.Logger) WriteSet {
	return WriteSet{
		id: id, store: staged, readers: running, budget: budget, log: log,
		layers: map[catalog.TableID][]*tableWrites{}, shares: map[*pb.Subtransaction]int{},
	}
}

// of returns a copy of the stack of a table. It fails if the writes no longer fit the table, or name a tablet that it lacks.
func (s *WriteSet) of(table *catalog.Table) ([]*tableWrites, error) {
	all, err := s.inAnyLayout(table)
	tablets := tablewrite.TabletIndex{Table: table}
	for _, writes := range all {
		for id := range writes.tablets {
			if tablets.Ordinal(id) < 0 {
				return nil, cluster.TabletsChanged(table)
			}
		}
	}
	return all, err
}

// inAnyLayout is of for a caller that needs no row ids.
func (s *WriteSet) inAnyLayout(table *catalog.Table) (all []*tableWrites, err error) {
	for _, writes := range s.layers[table.ID] {
		if !writable(writes.table, table) {
			return nil, errChanged(table, "was altered")
		}
		if table.Version > writes.table.Version {
			writes.table = table
		}
		all = append(all, writes)
	}
	return all, nil
}

// buffer reserves memory for rows and adds them to a buffer.
func (s *WriteSet) buffer(to, added *tableWrites) error {
	if err := s.budget.Reserve("transaction", added.bytes); err != nil {
		return err
	}
	to.add(added)
	return nil
}

// record notes the segments that a subtransaction has staged.
func (s *WriteSet) record(staged []tablewrite.Staged, to *tableWrites) (err error) {
	for _, part := range staged {
		tablet := to.tablet(part.Tablet)
		tablet.staged = append(tablet.staged, part.Subtransaction)
		if part.Rows < smallRows {
			tablet.small = append(tablet.small, part.Subtransaction)
		}
		segments := uint32(0)
		for _, writes := range s.layers[to.table.ID] {
			if writes.tablets[part.Tablet] != nil {
				segments += tablewrite.CountSegments(writes.tablets[part.Tablet].staged)
			}
		}
		if segments > maxStaged {
			err = sqlstate.New(sqlstate.ProgramLimitExceeded, "the transaction has staged more than %d segments in a tablet of table %s", maxStaged, to.table.QualifiedName()).
				WithHint("Commit, and go on in a new transaction.")
		}
	}
	return err
}

// flush stages the buffers of some layers. A buffer that cannot be staged is left unchanged.
func (s *WriteSet) flush(ctx context.Context, all ...*tableWrites) error {
	for _, writes := range all {
		if writes.rows == 0 {
			continue
		}
		stack := s.layers[writes.table.ID]
		if at := slices.Index(stack, writes); at > 0 && writes.table.Keyless() { // Its rows must not overtake earlier ones.
			if err := s.flush(ctx, stack[:at]...); err != nil {
				return err
			}
		}
		table, err := s.store.latest(writes.table)
		if err != nil {
			return err
		}
		staged, err := s.store.stage(ctx, table, writes.buffer)
		if err != nil {
			return err
		}
		s.free(writes)
		if err := s.record(staged, writes); err != nil {
			return err
		}
	}
	return nil
}

// flushIfFull stages all buffers if together they are too large.
func (s *WriteSet) flushIfFull(ctx context.Context) error {
	rows, bytes := 0, int64(0)
	for _, stack := range s.layers {
		for _, writes := range stack {
			rows, bytes = rows+writes.rows, bytes+writes.bytes
		}
	}
	if rows < batchsize.HeldRows && bytes < tablewrite.HoldBytes {
		return nil
	}
	for _, stack := range s.layers {
		if err := s.flush(ctx, stack...); err != nil {
			return err
		}
	}
	return nil
}

// free empties a buffer.
func (s *WriteSet) free(writes *tableWrites) {
	s.budget.Release(writes.bytes)
	writes.buffer, writes.keys, writes.rows, writes.bytes = nil, nil, 0, 0
}

// drop frees layers that will not be committed. It aborts the subtransactions that no other layer has.
func (s *WriteSet) drop(layers ...*tableWrites) {
	var unused []twophase.Staged
	for _, writes := range layers {
		s.free(writes)
		for id, tablet := range writes.tablets {
			for _, sub := range tablet.staged {
				s.shares[sub]--
				if s.shares[sub] < 0 {
					delete(s.shares, sub)
					unused = append(unused, twophase.Staged{Txn: sub.GetId(), Tablet: id})
				}
			}
		}
	}
	if len(unused) > 0 {
		s.store.abort(unused)
	}
}

// HasRowsIn reports whether the transaction has uncommitted rows in a table.
func (s *WriteSet) HasRowsIn(table catalog.TableID) bool {
	for _, writes := range s.layers[table] {
		if writes.rows > 0 {
			return true
		}
		for _, tablet := range writes.tablets {
			if len(tablet.staged) > 0 {
				return true
			}
		}
	}
	return false
}

// HasPendingKeys reports whether the commit must check unique or foreign keys for the writes to a table.
func (s *WriteSet) HasPendingKeys(table catalog.TableID) (found bool) {
	eachLayer(s.layers[table], func(writes *tableWrites) { found = found || !writes.pending.Empty() })
	return found
}

// Stage stages the buffered rows of a table that is about to be altered.
func (s *WriteSet) Stage(ctx context.Context, table *catalog.Table) error {
	var all []*tableWrites
	eachLayer(s.layers[table.ID], func(writes *tableWrites) { all = append(all, writes) })
	return s.flush(ctx, all...)
}
