package aggregate

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vec"
)

func init() {
	register(picker("first", false))
	register(picker("last", true))
	register(argExtremum(false, "arg_min", "min_by", "argmin"))
	register(argExtremum(true, "arg_max", "max_by", "argmax"))
}

// pickColumns are a value and the sort key of its row. The key is NULL without a row.
var pickColumns = []StateColumn{
	{Type: firstArg, Nullable: true},
	{Suffix: "_key", Type: always(catalog.Bytea), Nullable: true},
}

// picker describes first and last. Their result may be the NULL of a row.
func picker(name string, last bool) Func {
	return Func{
		Name:           name,
		Params:         []Param{{}},
		Result:         firstArg,
		KeepsNulls:     true,
		OrderSensitive: true,
		AppliesOrder:   true,
		State:          pickColumns,
		New:            func(in Input) (Accumulator, error) { return newPickState(in, in.Order, nil, last), nil },
	}
}

// argExtremum describes arg_min and arg_max. They skip a row if either argument is NULL.
// ORDER BY breaks ties.
func argExtremum(largest bool, name string, aliases ...string) Func {
	return Func{
		Name:           name,
		Aliases:        aliases,
		Params:         []Param{{}, orderedParam},
		Result:         firstArg,
		OrderSensitive: true,
		AppliesOrder:   true,
		State:          pickColumns,
		New: func(in Input) (Accumulator, error) {
			order := append([]SortKey{{Column: in.Columns[1], Descending: largest}}, in.Order...)
			return newPickState(in, order, in.Columns, false), nil
		},
	}
}

// pickState keeps the value of the first or the last row of each group, in a stable sort
// order. A group's slice holds the length of the row's key, the key and the packed value.
type pickState struct {
	sliceState[byte]
	in       Input
	order    []SortKey
	required []int // columns in which a NULL rules out the row
	last     bool
	key      []byte
}

// newPickState returns a pickState. Its partial state may be the value alone, if order
// reads no other column.
func newPickState(in Input, order []SortKey, required []int, last bool) *pickState {
	if in.Merge {
		required = in.Columns[len(in.Columns)-1:]
	}
	return &pickState{sliceState: sliceState[byte]{acct: in.Account}, in: in, order: order, required: required, last: last}
}

func (s *pickState) CanReturn(dt arrow.DataType) bool { return arrow.TypeEqual(dt, s.in.Types[0]) }

func (s *pickState) Update(b *columnar.Batch, ids []int32) error {
	for i := range b.Rows() {
		row, id := vec.RowAt(b.Sel, i), groupAt(ids, i)
		if slices.ContainsFunc(s.required, func(c int) bool { return b.Cols[c].IsNull(row) }) {
			continue
		}
		key, best := s.keyOf(b, row), s.vals[id]
		if bestKey, _ := splitPick(best); best != nil && (bytes.Compare(key, bestKey) < 0) == s.last {
			continue
		}
		best = append(binary.LittleEndian.AppendUint32(best[:0], uint32(len(key))), key...)
		s.set(id, pack(best, b.Cols[s.in.Columns[0]], row))
	}
	s.charge()
	return nil
}

// keyOf returns bytes that sort as the row does. They are valid until the next call.
func (s *pickState) keyOf(b *columnar.Batch, row int) []byte {
	if s.in.Merge && len(s.in.Columns) > 1 {
		return b.Cols[s.in.Columns[1]].BytesAt(row)
	}
	key := s.key[:0]
	for _, k := range s.order {
		switch null := b.Cols[k.Column].IsNull(row); {
		case null && k.NullsFirst:
			key = append(key, 0)
		case null:
			key = append(key, 0xff)
		default: // the tag of a value lies between 0 and 0xff
			start := len(key)
			key = catalog.AppendKey(key, b.Cols[k.Column:k.Column+1], row)
			for i := start; k.Descending && i < len(key); i++ {
				key[i] ^= 0xff
			}
		}
	}
	s.key = key
	return key
}

func splitPick(state []byte) (key, value []byte) {
	if state == nil {
		return nil, nil
	}
	end := 4 + binary.LittleEndian.Uint32(state)
	return state[4:end], state[end:]
}

func (s *pickState) EmitState(lo, hi int, out []*columnar.Vector) {
	for _, v := range out {
		ResetVector(v)
	}
	for _, state := range s.vals[lo:hi] {
		key, value := splitPick(state)
		appendPacked(out[0], value)
		switch {
		case len(out) == 1:
		case state == nil:
			appendNull(out[1])
		default:
			appendBytes(out[1], key)
		}
	}
}

func (s *pickState) EmitResult(lo, hi int, out *columnar.Vector) error {
	s.EmitState(lo, hi, []*columnar.Vector{out})
	return nil
}
