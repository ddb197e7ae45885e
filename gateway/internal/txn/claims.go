package txn

import (
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/tablewrite"
	"skein/internal/metastore"
	"skein/internal/types/rowid"
)

// claim is what a statement needs locked and checked in one tablet. It is unrelated to the claim of a transaction id in
// package tablewrite.
type claim struct {
	rows   roaring64.Bitmap         // committed rows that it deletes or locks
	keys   [][]byte                 // of buffered rows
	shared [][]byte                 // referenced keys that must stay
	sets   []*pb.LockRequest_KeySet // the values of keys that are too many to list
	staged bool                     // its staged rows have new keys
}

type claims map[catalog.TabletID]*claim

func (c claims) of(id catalog.TabletID) *claim {
	if c[id] == nil {
		c[id] = &claim{}
	}
	return c[id]
}

func (c claims) hasRows() bool {
	for _, one := range c {
		if !one.rows.IsEmpty() {
			return true
		}
	}
	return false
}

// follow returns claims without rows for the present tablets. Every successor of a tablet gets all its keys, and finds
// no row with those that belong to another.
func (c claims) follow(meta *metastore.MetaSnapshot) claims {
	now := claims{}
	for id, from := range c {
		successors := meta.Follow(id)
		if len(successors) == 0 { // The request reports that the table is gone.
			successors = []catalog.TabletID{id}
		}
		for _, successor := range successors {
			to := now.of(successor)
			to.keys, to.shared = append(to.keys, from.keys...), append(to.shared, from.shared...)
			to.sets, to.staged = append(to.sets, from.sets...), to.staged || from.staged
		}
	}
	return now
}

// claimKeys returns the primary keys of rows, and adds those that are new to wanted.
func claimKeys(w *tablewrite.Writer, rows *columnar.Batch, buffers []*tableWrites, wanted claims) (map[string]struct{}, error) {
	table, ordinals := w.Table(), make([]int32, rows.Len)
	if len(table.Tablets) > 1 {
		var err error
		if ordinals, err = w.Router().Route(rows.Cols, rows.Len, ordinals[:0]); err != nil {
			return nil, err
		}
	}
	columns := make([]*columnar.Vector, len(table.PrimaryKey))
	for i, at := range table.PrimaryKey {
		var err error
		columns[i], err = rows.Cols[at].Flatten()
		if err != nil {
			return nil, err
		}
	}
	encoded, keys := catalog.EncodeKeys(columns, rows.Len), make(map[string]struct{}, rows.Len)
	for row, ordinal := range ordinals {
		key := encoded.Key(row)
		_, taken := keys[string(key)]
		if taken || slices.ContainsFunc(buffers, func(b *tableWrites) bool { _, ok := b.keys[string(key)]; return ok }) {
			return nil, rowid.DuplicateKey(table, key)
		}
		keys[string(key)] = struct{}{}
		if w.Assigns(table.PrimaryKey) {
			c := wanted.of(table.Tablets[ordinal].ID)
			c.keys = append(c.keys, key)
		}
	}
	return keys, nil
}
