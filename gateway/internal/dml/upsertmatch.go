package dml

import (
	"context"
	"errors"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/internal/exec/indexkey"
	"skein/planner"
)

// none stands for a missing key or row in a matching.
const none = -1

// errTooWide ends a lookup whose stored rows do not fit in memory. The upsert then looks up fewer keys at a time.
var errTooWide = errors.New("the conflicting rows are too large")

// matching pairs incoming rows with the stored rows that have the same value of one arbiter key.
type matching struct {
	key        *indexkey.Key
	values     keySet          // the distinct values of the incoming rows
	valueOf    []int32         // by incoming row; none if its key has a NULL
	distinct   *columnar.Batch // the first incoming row of each value
	hasRepeats bool            // two incoming rows have one value

	// stored has all columns of the table, then the tablet and the row id. The columns that the upsert does not read are NULL.
	stored   *columnar.Batch
	storedAt []int32 // by value: its row in stored, or none

	affected []bool  // by value: the upsert has inserted or updated its row
	earlier  *keySet // the values that the statement has affected before these rows
}

// newMatching numbers the key's values in a dense batch. It has no stored rows yet.
func (u *upsert) newMatching(ctx context.Context, key *indexkey.Key, incoming *columnar.Batch) (*matching, error) {
	m := &matching{key: key, valueOf: slices.Repeat([]int32{none}, incoming.Len), earlier: u.c.affected.of(key)}
	m.distinct = &columnar.Batch{Cols: incoming.Cols, Len: incoming.Len, Sel: make([]int32, 0, incoming.Len)}
	m.values.reserve(incoming.Len)
	err := m.values.encodeFor(ctx, u.c.executor.budget, key, incoming, func(row int, encoded []byte) {
		if m.values.data == nil { // Most keys have a fixed length.
			m.values.data = make([]byte, 0, min(len(encoded), 64)*incoming.Len)
		}
		value, added := m.values.add(encoded)
		m.valueOf[row] = int32(value)
		if added {
			m.distinct.Sel = append(m.distinct.Sel, int32(row))
		} else {
			m.hasRepeats = true
		}
	})
	m.affected = make([]bool, m.values.len())
	return m, err
}

// storedRow returns the row of stored that an incoming row conflicts with, or none.
func (m *matching) storedRow(row int) int32 {
	if m.valueOf[row] == none {
		return none
	}
	return m.storedAt[m.valueOf[row]]
}

// isAffected reports whether the statement has written a row with the key of an incoming row.
func (m *matching) isAffected(row int) bool {
	value := m.valueOf[row]
	return value != none && (m.affected[value] || m.earlier.find(m.values.key(int(value))) != none)
}

func (m *matching) markAffected(row int) {
	if value := m.valueOf[row]; value != none {
		m.affected[value] = true
	}
}

// remember keeps the affected values for the statement's later rows.
func (m *matching) remember() {
	if m.earlier.len() == 0 && !slices.Contains(m.affected, false) {
		*m.earlier = m.values
		return
	}
	for value, affected := range m.affected {
		if affected {
			m.earlier.add(m.values.key(value))
		}
	}
}

// queryFunc optimizes and runs a query.
type queryFunc func(context.Context, planner.Node, coordinator.BatchFunc) error

// lookUp reads the stored rows of a matching.
func (u *upsert) lookUp(ctx context.Context, m *matching, query queryFunc) error {
	read := slices.Concat(m.key.Columns, u.reads)
	slices.Sort(read)
	read = slices.Compact(read)
	projection := slices.Concat(read, []int{planner.TabletColumn, planner.RowIDColumn})
	tableRows := func() uint64 { return u.c.executor.cluster.Current().TableSize(u.table.ID).Rows }
	var found []*columnar.Batch
	var size int64
	keep := func(b *columnar.Batch) error {
		size += batchutil.RowWidth(b.Cols...) * int64(b.Rows())
		if size > 2*u.maxBytes && len(m.valueOf) > upsertPieceRows {
			return errTooWide
		}
		found = append(found, b.Clone())
		return nil
	}
	lookup := constraint.RowLookup{Key: m.key, Projection: projection, TableRows: tableRows, Repeated: u.c.counted}
	if err := lookup.Run(ctx, u.c.executor.budget, m.distinct, func(root planner.Node) error { return query(ctx, root, keep) }); err != nil {
		return err
	}
	narrow, err := concatDense(found)
	if err != nil {
		return err
	}
	return u.pair(ctx, m, u.widen(narrow, read))
}

// widen gives rows that have some columns of the table, and then their location, the shape of matching.stored.
func (u *upsert) widen(narrow *columnar.Batch, read []int) *columnar.Batch {
	if narrow.Len == 0 {
		return narrow
	}
	columns := make([]*columnar.Vector, len(u.table.Columns), len(u.table.Columns)+2)
	for i, at := range read {
		columns[at] = narrow.Cols[i]
	}
	for at, c := range u.table.Columns {
		if columns[at] == nil {
			columns[at] = columnar.NewNull(catalog.PhysicalType(c.Type), narrow.Len)
		}
	}
	return &columnar.Batch{Cols: append(columns, narrow.Cols[len(read):]...), Len: narrow.Len}
}

// pair gives a matching its stored rows. A lookup by several columns also returns rows with other keys.
func (u *upsert) pair(ctx context.Context, m *matching, stored *columnar.Batch) error {
	m.stored, m.storedAt = stored, slices.Repeat([]int32{none}, m.values.len())
	return m.values.encodeFor(ctx, u.c.executor.budget, m.key, stored, func(row int, encoded []byte) {
		freedByEarlierStep := u.c.shared.rows != nil && u.c.shared.rows.has(stored.Cols[len(u.table.Columns):], row)
		if value := m.values.find(encoded); value != none && !freedByEarlierStep {
			m.storedAt[value] = int32(row)
		}
	})
}

// concatDense joins batches into one of flat vectors, without a selection.
func concatDense(batches []*columnar.Batch) (*columnar.Batch, error) {
	all, err := batchutil.Concat(batches)
	if err != nil {
		return nil, err
	}
	return batchutil.Compact(all)
}
