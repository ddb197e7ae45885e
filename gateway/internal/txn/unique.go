package txn

import (
	"context"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/unique"
	"skein/sqlstate"
)

// A write that gives new values to a unique index is validated between its prepare and its
// commit. That alone keeps the index unique. A Transaction also locks and checks the values of
// each statement, so that writers queue and the statement reports the error.

// newKeys has the values that rows give to the unique indexes of a table, by place in Table.Indexes.
type newKeys map[int]*unique.Keys

func (k *newKeys) of(index int) *unique.Keys {
	if *k == nil {
		*k = newKeys{}
	}
	if (*k)[index] == nil {
		(*k)[index] = &unique.Keys{}
	}
	return (*k)[index]
}

func (k *newKeys) merge(other newKeys) {
	for index, keys := range other {
		k.of(index).Merge(keys)
	}
}

// assigns reports whether a write may give new values to some columns.
func (w *Writer) assigns(columns []int) bool {
	return w.Assigned == nil || w.table.MayChange(columns, w.Assigned)
}

// noteKeys records the unique keys of rows. Nil stands for rows that the gateway does not see.
func (w *Writer) noteKeys(rows *columnar.Batch) {
	for i, x := range w.table.Indexes {
		switch columns := w.table.Ordinals(x.Columns); {
		case !x.Unique || !w.assigns(columns):
		case rows == nil:
			w.keys.of(i).Merge(unique.Many())
		default:
			w.keys.of(i).Add(rows, columns)
		}
	}
}

// collisions fails if one of the transaction's staged rows shares a unique key with another row.
func (m *Manager) collisions(ctx context.Context, table *catalog.Table, keys newKeys, validation *pb.Uncommitted) error {
	for i, x := range table.Indexes {
		if keys[i] == nil {
			continue
		}
		root, err := unique.Collisions(table, x, keys[i])
		if root != nil {
			err = m.query(ctx, root, validation, func(b *columnar.Batch) error {
				found, err := batchutil.Compact(b)
				if err != nil || found.Len == 0 {
					return err
				}
				return unique.CollisionOf(table, x, found)
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// listed reports whether all values are known.
func (k newKeys) listed() bool {
	for _, keys := range k {
		if !keys.Listed() {
			return false
		}
	}
	return true
}

// claimValues adds a lock for each value to wanted. All are kept on the table's first tablet.
// Their first byte is that of no primary key.
func (w *Writer) claimValues(wanted claims) {
	for i, keys := range w.keys {
		for _, key := range keys.Encoded() {
			c := wanted.of(w.table.Tablets[0].ID)
			c.keys = append(c.keys, binary.BigEndian.AppendUint64([]byte{0xff, byte(i)}, xxhash.Sum64(key)))
		}
	}
}

// taken fails if the listed values of a write repeat, or if a row has one of them already.
func (m *Manager) taken(ctx context.Context, table *catalog.Table, keys newKeys) error {
	for i, x := range table.Indexes {
		if keys[i] == nil {
			continue
		}
		written := map[string]bool{}
		for _, key := range keys[i].Encoded() {
			if written[string(key)] {
				return unique.Violation(table, x, key)
			}
			written[string(key)] = true
		}
		columns := table.Ordinals(x.Columns)
		root, err := unique.Lookup(table, columns, columns, keys[i])
		if root != nil {
			var key []byte
			err = m.query(ctx, root, nil, func(b *columnar.Batch) error {
				return batchutil.EachRow(b, func(row int) error {
					if key = catalog.AppendKey(key[:0], b.Cols, row); written[string(key)] {
						return unique.Violation(table, x, key)
					}
					return nil
				})
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkUnique runs a check of unique keys with checkLatest. The error has ErrKeyTaken if the check
// passes on the snapshot.
func (t *Transaction) checkUnique(ctx context.Context, check func(context.Context) error) error {
	concurrent, err := t.checkLatest(ctx, sqlstate.UniqueViolation, check)
	if concurrent {
		return keyTaken{err}
	}
	return err
}
