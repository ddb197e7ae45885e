package rangeindex

import (
	"bytes"
	"context"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// column is an operand's value in each stored row, as a word that compares like the value.
type column struct {
	words  []uint64
	states []state
	ranks  *ranks // nil if the words are sorting.Prefixes
}

// ranks numbers values that do not fit a word. The i-th least stored value has the word 2i+1.
// The even words stand for the values in between.
type ranks struct {
	keys     sorting.Keys // by stored row
	distinct []int32      // a row for each value, in order
}

// word returns the word of an encoded key.
func (r *ranks) word(key []byte) uint64 {
	at, found := slices.BinarySearchFunc(r.distinct, key, func(row int32, key []byte) int { return bytes.Compare(r.keys.Key(int(row)), key) })
	if found {
		return 2*uint64(at) + 1
	}
	return 2 * uint64(at)
}

func newKeyEncoder(dt arrow.DataType) (*sorting.KeyEncoder, error) {
	return sorting.NewKeyEncoder(arrow.NewSchema([]arrow.Field{{Type: dt}}, nil), []planner.SortKey{{}})
}

// loadColumn computes an expression for all rows.
func loadColumn(ctx context.Context, rows Rows, e planner.Expr, acct *mem.Account) (*column, error) {
	o, err := newOperand(e, rows.Schema, mem.BudgetOf(acct))
	if err != nil {
		return nil, err
	}
	c := &column{}
	c.words, err = allocate[uint64](acct, rows.Store.Len())
	if err != nil {
		return nil, err
	}
	c.states, err = allocate[state](acct, rows.Store.Len())
	if err != nil {
		return nil, err
	}
	if exact := vec.ExactPrefixes(o.dataType()); exact || o.dataType().ID() == arrow.DECIMAL128 {
		err := c.scan(ctx, rows, o, func(at int, v *columnar.Vector, sel []int32, n int) error {
			sorting.Prefixes(c.words[at:at+n], v, sel, planner.SortKey{})
			return nil
		})
		if err != nil || exact || !c.saturated() {
			return c, err
		}
	}
	return c, c.rank(ctx, rows, o, acct)
}

// saturated reports whether a decimal has a prefix that it may share with other decimals.
func (c *column) saturated() bool {
	for row, w := range c.words {
		if c.states[row] == present && (w == 0 || w == math.MaxUint64) {
			return true
		}
	}
	return false
}

// scan is operand.compute for all stored rows.
func (c *column) scan(ctx context.Context, rows Rows, o *operand, use func(at int, v *columnar.Vector, sel []int32, n int) error) error {
	store, b := rows.Store, &columnar.Batch{Cols: vec.ForSchema(rows.Schema)}
	for lo, hi := 0, 0; lo < store.Len(); lo = hi {
		hi = rowstore.BatchEnd(store.Cols, lo, store.Len())
		for i, stored := range store.Cols {
			if rows.Read[i] {
				stored.View(lo, hi, b.Cols[i])
			}
		}
		b.Len = hi - lo
		err := o.compute(ctx, b, c.states[lo:hi], func(at int, v *columnar.Vector, sel []int32, n int) error { return use(lo+at, v, sel, n) })
		if err != nil {
			return err
		}
	}
	return nil
}

// rank sets the words to the ranks of the values.
func (c *column) rank(ctx context.Context, rows Rows, o *operand, acct *mem.Account) error {
	encoder, err := newKeyEncoder(o.dataType())
	if err != nil {
		return err
	}
	c.ranks = &ranks{}
	keys := &c.ranks.keys
	err = c.scan(ctx, rows, o, func(_ int, v *columnar.Vector, sel []int32, n int) error {
		return encoder.Encode(keys, []*columnar.Vector{v}, sel, n, acct)
	})
	if err != nil {
		return err
	}
	order, err := mem.Grow[int32](acct, nil, len(c.words))
	if err != nil {
		return err
	}
	order = vec.AppendRange(order, 0, len(c.words))
	if err := sorting.OrderByKeys(ctx, order, keys, acct); err != nil {
		return err
	}
	n := 0
	err = mem.InChunks(acct, order, func(_ int, piece []int32) {
		for _, row := range piece {
			if n == 0 || !bytes.Equal(keys.Key(int(row)), keys.Key(int(order[n-1]))) {
				order[n] = row
				n++
			}
			c.words[row] = 2*uint64(n) - 1
		}
	})
	c.ranks.distinct = order[:n]
	return err
}

// wordFor returns the word of a row as a bound compares it: lower words satisfy more probe rows.
func (c *column) wordFor(b *planner.RangeBound, row int32) uint64 {
	switch state := c.states[row]; {
	case state == present:
		return c.words[row] ^ direction(b)
	case state == null && !b.NullBuild:
		return math.MaxUint64
	}
	return 0
}

// direction is the mask that reverses the order of words for a bound from below.
func direction(b *planner.RangeBound) uint64 {
	if b.Above {
		return math.MaxUint64
	}
	return 0
}

// allocate returns n zeros.
func allocate[T any](acct *mem.Account, n int) ([]T, error) {
	s, err := mem.Grow[T](acct, nil, n)
	if err != nil {
		return nil, err
	}
	return s[:n], nil
}
