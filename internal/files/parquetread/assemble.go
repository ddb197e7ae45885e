package parquetread

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/files/variant"
)

// assembler builds the vector of a node from the entries of its leaves. It reuses the
// buffers of its last vector.
type assembler struct {
	node     *node
	children []*assembler
	vector   columnar.Vector
	valid    []byte
	data     []byte
	numbers  []int32          // offsets or codes
	variants *variant.Decoder // nil unless the node is a variant
}

func newAssembler(n *node) *assembler {
	a := &assembler{node: n}
	if n.shredding != nil {
		a.variants = variant.NewDecoder(n.shredding)
	}
	for _, c := range n.children {
		a.children = append(a.children, newAssembler(c))
	}
	return a
}

// build returns the node's vector. leaves has an element for each leaf below the node. The JSON of variants
// is subtracted from room, and gives variant.ErrTooLarge if it exceeds that many bytes.
func (a *assembler) build(leaves []entries, room *int) (*columnar.Vector, error) {
	n, first, v := a.node, &leaves[0], &a.vector
	if len(n.children) == 0 && (n.def == 0 || first.values.Len == len(first.def)) {
		*v = first.values
		return v, nil
	}
	*v = columnar.Vector{Type: n.typ, Children: v.Children[:0]}
	a.scanLevels(first)
	if len(n.children) == 0 {
		return v, a.spread(&first.values)
	}
	want := v.Len
	if n.typ.ID() == arrow.LIST {
		want = int(v.Offsets[v.Len])
	}
	for _, c := range a.children {
		child, err := c.build(leaves[c.node.first-n.first:c.node.end-n.first], room)
		if err != nil {
			return nil, err
		}
		if child.Len != want || v.Offsets != nil && v.Offsets[0] != 0 {
			return nil, errLevels
		}
		v.Children = append(v.Children, child)
	}
	if a.variants == nil {
		return v, nil
	}
	documents, err := a.variants.Decode(v, *room)
	if err == nil {
		*room -= len(documents.Data)
	}
	return documents, err
}

// scanLevels sets the length and validity of the vector, and the offsets of a list.
func (a *assembler) scanLevels(e *entries) {
	n, v := a.node, &a.vector
	if len(e.def) == 0 {
		v.Len = e.rows
		return
	}
	isList := n.typ.ID() == arrow.LIST
	valid, offsets := grow(a.valid[:0], columnar.BitmapBytes(len(e.def))), a.numbers[:0]
	clear(valid)
	length, nulls, elements := 0, false, int32(0)
	for i, def := range e.def {
		var rep uint8
		if len(e.rep) > 0 {
			rep = e.rep[i]
		}
		if rep <= n.rep && def >= n.slot {
			if def >= n.def {
				columnar.SetBit(valid, length)
			} else {
				nulls = true
			}
			if length++; isList {
				offsets = append(offsets, elements)
			}
		}
		if isList && rep <= n.rep+1 && def > n.def {
			elements++
		}
	}
	a.valid, v.Len = valid, length
	if nulls {
		v.Valid = valid[:columnar.BitmapBytes(length)]
	}
	if isList {
		a.numbers = append(offsets, elements)
		v.Offsets = a.numbers
	}
}

// spread puts the values at the rows of the vector that are not NULL.
func (a *assembler) spread(values *columnar.Vector) error {
	v := &a.vector
	switch {
	case v.Len-v.NullCount() != values.Len:
		return errLevels
	case v.Valid == nil:
		*v = *values
	case values.Dict != nil:
		a.numbers = grow(a.numbers[:0], v.Len)
		v.Dict, v.Codes = values.Dict, a.numbers
		scatter(v.Codes, values.Codes, v.Valid)
	case values.Offsets != nil:
		a.numbers = grow(a.numbers[:0], v.Len+1)
		v.Data, v.Offsets = values.Data, a.numbers
		v.Offsets[0] = values.Offsets[0]
		for row, taken := 0, 0; row < v.Len; row++ {
			taken += int(v.Valid[row>>3] >> (row & 7) & 1)
			v.Offsets[row+1] = values.Offsets[taken]
		}
	default:
		width := columnar.Width(v.Type)
		a.data = grow(a.data[:0], v.Len*width)
		v.Data = a.data
		scatterers[width](v, values)
	}
	return nil
}

// scatterers has an instance of scatterValues for each width.
var scatterers = [...]func(dst, values *columnar.Vector){
	1: scatterValues[uint8], 2: scatterValues[uint16], 4: scatterValues[uint32], 8: scatterValues[uint64], 16: scatterValues[[2]uint64],
}

func scatterValues[T any](dst, values *columnar.Vector) {
	scatter(columnar.Values[T](dst), columnar.Values[T](values), dst.Valid)
}

func scatter[T any](dst, values []T, valid []byte) {
	clear(dst)
	taken := 0
	for row := range dst {
		if columnar.Bit(valid, row) {
			dst[row] = values[taken]
			taken++
		}
	}
}
