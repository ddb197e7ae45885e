package dml

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/txn"
	"skein/internal/base/batchsize"
	"skein/internal/exec/indexkey"
	"skein/internal/exec/rowrules"
	"skein/internal/types/keyimage"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
	"skein/sqlstate"
)

func errSecondTime() error {
	return sqlstate.New(sqlstate.CardinalityViolation, "ON CONFLICT DO UPDATE command cannot affect row a second time").
		WithHint("Make sure that no rows to be inserted by one statement have the same key.")
}

const (
	// upsertPieceRows is how many rows an upsert evaluates and writes at a time.
	upsertPieceRows = 16 << 10
	// upsertBytes bounds the incoming rows that an upsert holds, as does a share of the statement's memory limit.
	upsertBytes, upsertMemoryShare = 32 << 20, 16
)

// upsert runs an ON CONFLICT that must read stored rows. It buffers incoming rows, and looks their keys up at the
// statement's snapshot. Each row is then inserted, is skipped, or updates the existing row.
//
// Unlike a MERGE, it does not join its source on the workers, which would lose the order of the rows. That order decides
// which of two rows with one key is inserted, and is that of RETURNING and of the values of sequences.
type upsert struct {
	c      *change
	table  *catalog.Table
	keys   []*indexkey.Key   // one, unless set is nil
	set    []*exec.Evaluator // over stored and incoming columns; nil: DO NOTHING
	where  *exec.Evaluator   // nil: all
	reads  []int             // ordinals of the stored columns that it needs, beside those of the keys
	merger merger
	// These run the checks of sql.OnConflict.
	visible, stored, updated *RowChecker
	// later is set if other parameter sets have run before this one.
	later bool
	// counts is nil unless each incoming row is a parameter set. It then has the counts of the rows that are not processed yet.
	counts []int64
	// chains lets such rows update a row that an earlier one has written. See upsertChains.
	chains bool
	// kept and keptInChains are the columns whose change by DO UPDATE makes the order of such rows matter, without and with
	// repeated keys. It ends the attempt with errSetsOverlap.
	kept, keptInChains []int

	held      []*columnar.Batch
	heldRows  int
	heldBytes int64
	maxRows   int // that are looked up together
	maxBytes  int64
	returned  returnOrder
	unchanged txn.RowSet // stored rows that have failed the condition
}

// upsertRows runs an INSERT whose ON CONFLICT reads the stored rows.
func (c *change) upsertRows(ctx context.Context, b *sql.Insert, later bool) error {
	u, err := c.newUpsert(ctx, b, later)
	if err != nil {
		return err
	}
	return u.run(ctx, b.Check, func(emit coordinator.BatchFunc) error { return c.query(ctx, b.Source, emit) })
}

// run processes the incoming rows that source emits. They begin with the columns of the table.
func (u *upsert) run(ctx context.Context, check *bind.RowCheck, source func(emit coordinator.BatchFunc) error) error {
	c := u.c
	domains, err := rowrules.NewDomains(c.env.Context(ctx), u.table, c.executor.budget)
	if err != nil {
		return err
	}
	generate := c.withGenerated(ctx, func(ctx context.Context, rows *columnar.Batch) error {
		if err := domains.Check(ctx, rows); err != nil { // The writer does not see the rows that conflict.
			return err
		}
		return u.add(ctx, rows)
	})
	add := func(_ context.Context, rows *columnar.Batch) error { return generate(rows) }
	if err := source(c.checked(ctx, check, add)); err != nil {
		return err
	}
	return u.flush(ctx)
}

// changedByUpsert returns the ordinals of the referenced columns that ON CONFLICT may change.
func (e *Executor) changedByUpsert(tx *txn.Transaction, b *sql.Insert) []int {
	if b.Conflict.Set == nil {
		return nil
	}
	return b.Table.Referenced(e.txns.Catalog(tx).ReferencesTo(b.Table.ID), assignedByUpsert(b))
}

// assignedByUpsert returns the ordinals of the columns that ON CONFLICT may change. The result is not nil.
func assignedByUpsert(b *sql.Insert) []int {
	assigned, key := []int{}, slices.Concat(conflictColumns(b)...)
	for at, value := range b.Conflict.Set {
		column, ok := value.(*planner.Column)
		sameKey := slices.Contains(key, at) && keyimage.Unique(value.Type())
		if kept := ok && (column.Index == at || column.Index == len(b.Table.Columns)+at && sameKey); !kept {
			assigned = append(assigned, at)
		}
	}
	return assigned
}

// newUpsert takes the fields of the columns that DO UPDATE may read after those of the incoming row.
func (c *change) newUpsert(ctx context.Context, b *sql.Insert, later bool, arguments ...arrow.Field) (_ *upsert, err error) {
	u := &upsert{c: c, table: c.w.Table(), later: later, unchanged: txn.RowSet{}, maxRows: batchsize.UpsertRows}
	u.maxBytes = min(upsertBytes, cmp.Or(c.memory/upsertMemoryShare, upsertBytes))
	u.keys, err = uniqueKeys(ctx, u.table, conflictColumns(b), b.Conflict.Computed)
	if err != nil || b.Conflict.Set == nil {
		return u, err
	}
	u.merger = merger{c: c, changed: c.shared.rows, referenced: c.executor.changedByUpsert(c.env.Tx, b)}
	if len(u.table.ForeignKeys) > 0 {
		u.merger.foreignKeys = constraint.KeyColumns(u.table)
	}
	u.merger.watch, err = c.watchKeys(u.merger.referenced)
	if err != nil {
		return nil, err
	}
	u.reads = slices.Concat(storedColumns(b, len(arguments)), u.merger.foreignKeys, u.merger.referenced)
	return u, u.compile(b.Conflict, arguments)
}

// storedColumns returns the ordinals of the stored row's columns that DO UPDATE and its policies read.
func storedColumns(b *sql.Insert, arguments int) []int {
	width, conflict := len(b.Table.Columns), b.Conflict
	read := slices.Concat(conflict.VisibleCheck.Columns(), conflict.StoredCheck.Columns())
	for _, e := range conflict.Set {
		if column, ok := e.(*planner.Column); ok {
			read = append(read, column.Index)
		} else {
			read = append(read, planner.ColumnsOf(e, 2*width+arguments)...)
		}
	}
	if conflict.Where != nil {
		read = append(read, planner.ColumnsOf(conflict.Where, 2*width+arguments)...)
	}
	return slices.DeleteFunc(read, func(at int) bool { return at >= width })
}

// compile prepares the expressions and the checks of DO UPDATE.
func (u *upsert) compile(conflict *sql.OnConflict, arguments []arrow.Field) error {
	c := u.c
	columns := c.w.Schema().Fields()
	both := arrow.NewSchema(slices.Concat(columns, columns, arguments), nil)
	for i, e := range conflict.Set {
		eval, err := exec.Compile(e, both)
		if err != nil {
			return fmt.Errorf("compiling the new value of column %q: %w", u.table.Columns[i].Name, err)
		}
		u.set = append(u.set, eval)
	}
	var err error
	if conflict.Where != nil {
		u.where, err = exec.Compile(conflict.Where, both)
		if err != nil {
			return fmt.Errorf("compiling the condition of ON CONFLICT: %w", err)
		}
	}
	var failures [3]error
	u.visible, failures[0] = c.checker(conflict.VisibleCheck)
	u.stored, failures[1] = c.checker(conflict.StoredCheck)
	u.updated, failures[2] = c.checker(conflict.UpdatedCheck)
	return cmp.Or(failures[:]...)
}

func (u *upsert) add(ctx context.Context, b *columnar.Batch) error {
	b, err := batchutil.Compact(b.Clone()) // A constant or a dictionary would hide the size of its rows.
	if err != nil {
		return err
	}
	u.held = append(u.held, b)
	u.heldRows += b.Len
	u.heldBytes += batchutil.RowWidth(b.Cols...) * int64(b.Len)
	if u.heldRows < u.maxRows && u.heldBytes < u.maxBytes {
		return nil
	}
	return u.flush(ctx)
}

// flush processes the buffered rows.
func (u *upsert) flush(ctx context.Context) error {
	rows, err := concatDense(u.held)
	if err != nil {
		return err
	}
	u.held, u.heldRows, u.heldBytes = nil, 0, 0
	for from, step := 0, rows.Len; from < rows.Len; {
		switch err := u.process(ctx, batchutil.SliceRows(rows, from, min(from+step, rows.Len))); {
		case errors.Is(err, errTooWide):
			step = max(step/4, upsertPieceRows)
			u.maxRows = step
		case err != nil:
			return err
		default:
			from += step
		}
	}
	return nil
}

// process looks up the keys of some rows, and writes the rows. After errTooWide, it has written none.
func (u *upsert) process(ctx context.Context, incoming *columnar.Batch) (err error) {
	matchings := make([]*matching, len(u.keys))
	for i, key := range u.keys {
		matchings[i], err = u.newMatching(ctx, key, u.tableColumns(incoming))
		if err != nil {
			return err
		}
		if err := u.lookUp(ctx, matchings[i], u.c.query); err != nil {
			return err
		}
	}
	if u.c.attempts.findsNewRows(matchings) {
		return txn.ConcurrentInsert(u.table)
	}
	switch {
	case u.set == nil:
		err = u.insertNew(ctx, incoming, matchings)
	case u.chains && matchings[0].hasRepeats:
		err = u.runChains(ctx, incoming, matchings[0])
	default:
		err = u.updateOrInsert(ctx, incoming, matchings[0])
	}
	if err != nil {
		return err
	}
	for _, m := range matchings {
		m.remember()
	}
	if u.counts != nil {
		u.counts = u.counts[incoming.Len:]
	}
	return u.lockUnchanged(ctx)
}

// tableColumns returns incoming rows without the further columns that DO UPDATE reads.
func (u *upsert) tableColumns(incoming *columnar.Batch) *columnar.Batch {
	return &columnar.Batch{Cols: incoming.Cols[:len(u.table.Columns)], Len: incoming.Len, Sel: incoming.Sel}
}

// markAffecting notes that an incoming row has been inserted, or has updated a row.
func (u *upsert) markAffecting(m *matching, row int) {
	m.markAffected(row)
	if u.counts != nil {
		u.counts[row] = 1
	}
}

// insertNew runs DO NOTHING. It inserts the rows none of whose keys is taken.
func (u *upsert) insertNew(ctx context.Context, incoming *columnar.Batch, matchings []*matching) error {
	if err := u.awaitTakenKeys(ctx, matchings); err != nil {
		return err
	}
	u.c.attempts.markAwaited(u.table.ID, matchings)
	var fresh []int32
	for row := range incoming.Len {
		if slices.ContainsFunc(matchings, func(m *matching) bool { return m.storedRow(row) != none || m.isAffected(row) }) {
			continue
		}
		for _, m := range matchings {
			u.markAffecting(m, row)
		}
		fresh = append(fresh, int32(row))
	}
	for piece := range slices.Chunk(fresh, upsertPieceRows) {
		if err := u.c.insertRows(ctx, gatherRows(incoming, piece)); err != nil {
			return err
		}
	}
	return nil
}
