package window

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// keyWatch finds the rows whose key differs from that of the row before.
type keyWatch struct {
	coder *sorting.KeyEncoder
	keys  sorting.Keys
	last  []byte
	any   bool
	acct  *mem.Account
	// Keys with exact prefixes are compared without encoding them.
	narrow bool
	words  []uint64
	final  []narrowValue // by key: its value in the last row
}

type narrowValue struct {
	word uint64
	null bool
}

func newKeyWatch(schema *arrow.Schema, keys []planner.SortKey, acct *mem.Account) (*keyWatch, error) {
	coder, err := sorting.NewKeyEncoder(schema, keys)
	if err != nil {
		return nil, err
	}
	wide := slices.ContainsFunc(keys, func(k planner.SortKey) bool { return !vec.ExactPrefixes(schema.Field(k.Column).Type) })
	return &keyWatch{coder: coder, acct: acct, narrow: !wide, final: make([]narrowValue, len(keys))}, nil
}

func (k *keyWatch) mark(b *columnar.Batch, bounds []rowBound, mark rowBound) error {
	if !k.any {
		bounds[0] = mark
	}
	if k.narrow {
		k.any = true
		k.markNarrow(b, bounds, mark)
		return nil
	}
	k.keys.Reset()
	if err := k.coder.Encode(&k.keys, b.Cols, b.Sel, b.Len, k.acct); err != nil {
		return err
	}
	last := k.last
	for i := range bounds {
		key := k.keys.Key(i)
		if !k.any || !bytes.Equal(key, last) {
			bounds[i] = mark
		}
		k.any, last = true, key
	}
	k.last = append(k.last[:0], last...)
	return nil
}

func (k *keyWatch) markNarrow(b *columnar.Batch, bounds []rowBound, mark rowBound) {
	k.words = vec.Resize(k.words, len(bounds))
	for c, key := range k.coder.Order() {
		v, last := b.Cols[key.Column], k.final[c]
		sorting.Prefixes(k.words, v, b.Sel, key)
		for i, word := range k.words {
			value := narrowValue{word, v.IsNull(vec.RowAt(b.Sel, i))}
			bounds[i], last = max(bounds[i], mark*rowBound(kernel.BoolToInt(value != last))), value
		}
		k.final[c] = last
	}
}
