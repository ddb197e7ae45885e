package dml

import (
	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/columnar"
	"skein/gateway/internal/batchutil"
)

// rowSet deduplicates rows, so that each is changed only once. A nil rowSet passes all rows.
type rowSet map[int64]*roaring64.Bitmap // row ids by tablet

// rowSet returns the rows that the statement has changed so far. It is nil if no row can occur twice.
func (c *change) rowSet(joined bool) rowSet {
	if c.shared.rows == nil && joined {
		return make(rowSet)
	}
	return c.shared.rows
}

// has reports whether the set has a row of two flat vectors, of tablets and of row ids.
func (s rowSet) has(location []*columnar.Vector, row int) bool {
	ids := s[columnar.Values[int64](location[0])[row]]
	return ids != nil && ids.Contains(uint64(columnar.Values[int64](location[1])[row]))
}

// first filters a batch, whose first columns are tablets and row ids, to the rows not seen before.
func (s rowSet) first(b *columnar.Batch) (*columnar.Batch, error) {
	if s == nil {
		return b, nil
	}
	tablets, err := b.Cols[0].Flatten()
	if err != nil {
		return nil, err
	}
	ids, err := b.Cols[1].Flatten()
	if err != nil {
		return nil, err
	}
	of, id := columnar.Values[int64](tablets), columnar.Values[int64](ids)
	sel := make([]int32, 0, b.Rows())
	err = batchutil.EachRow(b, func(row int) error {
		met := s[of[row]]
		if met == nil {
			met = roaring64.New()
			s[of[row]] = met
		}
		if met.CheckedAdd(uint64(id[row])) {
			sel = append(sel, int32(row))
		}
		return nil
	})
	return &columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: sel}, err
}
