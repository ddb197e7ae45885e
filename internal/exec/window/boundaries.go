package window

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// keyChangeDetector finds the rows whose key differs from that of the previous row.
type keyChangeDetector struct {
	coder *sorting.KeyEncoder
	keys  sorting.Keys
	last  []byte
	any   bool
	acct  *mem.Account
	plain bool // the rows of a batch can be compared without encoding them
	words []uint64
	ends  [2]int32
}

func newKeyWatch(schema *arrow.Schema, keys []planner.SortKey, acct *mem.Account) (*keyChangeDetector, error) {
	coder, err := sorting.NewKeyEncoder(schema, keys)
	if err != nil {
		return nil, err
	}
	encoded := slices.ContainsFunc(keys, func(k planner.SortKey) bool {
		dt := schema.Field(k.Column).Type
		return vec.HasEncodedKey(dt) || dt.ID() == arrow.INTERVAL_MONTH_DAY_NANO
	})
	return &keyChangeDetector{coder: coder, acct: acct, plain: !encoded}, nil
}

// mark raises the bounds of the rows that begin a new key to mark.
func (k *keyChangeDetector) mark(b *columnar.Batch, bounds []rowBound, mark rowBound) error {
	sel, plain := b.Sel, k.plain && b.Sel == nil && b.Len > 2
	if plain {
		k.ends[1] = int32(b.Len - 1)
		sel = k.ends[:]
	}
	k.keys.Reset()
	if err := k.coder.Encode(&k.keys, b.Cols, sel, b.Len, k.acct); err != nil {
		return err
	}
	last := k.keys.Key(0)
	if !k.any || !bytes.Equal(last, k.last) {
		bounds[0] = mark
	}
	if plain {
		for _, key := range k.coder.Order() {
			k.markColumn(b.Cols[key.Column], bounds, mark)
		}
		last = k.keys.Key(1)
	}
	for i := 1; i < len(bounds) && !plain; i++ {
		key := k.keys.Key(i)
		if !bytes.Equal(key, last) {
			bounds[i] = mark
		}
		last = key
	}
	k.any, k.last = true, append(k.last[:0], last...)
	return nil
}

// markColumn is mark for one key, and for all rows but the first.
func (k *keyChangeDetector) markColumn(v *columnar.Vector, bounds []rowBound, mark rowBound) {
	switch width := columnar.Width(v.Type); {
	case v.Const:
	case width == 0:
		markStrings(v, bounds, mark)
	case width == 16:
		markChanges(columnar.Values[vec.Word128](v), v.Valid, bounds, mark)
	case width == 8 && v.Type.ID() != arrow.FLOAT64:
		markChanges(columnar.Values[uint64](v), v.Valid, bounds, mark)
	default:
		k.words = vec.Resize(k.words, len(bounds))
		vec.Prefixes(k.words, v, nil, false, 0)
		markChanges(k.words, v.Valid, bounds, mark)
	}
}

func markChanges[T comparable](values []T, valid []byte, bounds []rowBound, mark rowBound) {
	values = values[:len(bounds)]
	last := values[0]
	if valid == nil {
		for i, value := range values {
			bounds[i], last = bounds[i]|mark&-rowBound(kernel.BoolToInt(value != last)), value
		}
		return
	}
	wasValid := bitmap.At(valid, 0)
	for i, value := range values {
		isValid := bitmap.At(valid, int32(i))
		bounds[i] |= mark & -rowBound(isValid^wasValid|isValid&byte(kernel.BoolToInt(value != last)))
		last, wasValid = value, isValid
	}
}

func markStrings(v *columnar.Vector, bounds []rowBound, mark rowBound) {
	text, codes := vec.TextOf(v), v.Codes
	if v.Dict == nil || v.Valid != nil {
		codes = nil
	}
	for i := 1; i < len(bounds); i++ {
		if codes != nil && codes[i] == codes[i-1] {
			continue
		}
		if string(text.At(i)) != string(text.At(i-1)) || v.IsNull(i) != v.IsNull(i-1) {
			bounds[i] = mark
		}
	}
}
