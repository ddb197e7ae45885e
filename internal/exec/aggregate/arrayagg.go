package aggregate

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

func init() {
	register(Func{
		Name:       "array_agg",
		Aliases:    []string{"list"},
		Params:     []Param{{}},
		Result:     listOfFirstArg,
		KeepsNulls: true,
		Holistic:   &Holistic{Concatenates: true, Supports: supportsArrays, Emit: emitArrays},
		Slide:      concatenating("array_agg", emitArrays),
	})
}

func supportsArrays(args []arrow.DataType, result arrow.DataType) bool {
	list, ok := result.(*arrow.ListType)
	return ok && (arrow.TypeEqual(list.Elem(), args[0]) ||
		args[0].ID() == arrow.DECIMAL64 && arrow.TypeEqual(list.Elem(), catalog.PublicType(args[0])))
}

func emitArrays(groups Groups, out *columnar.Vector) error {
	out.Len, out.Valid, out.Const = groups.len(), nil, false
	out.Offsets = append(out.Offsets[:0], 0)
	out.Children = vec.ChildVectors(out.Children, 1)
	for g := range groups.len() {
		if len(groups.rows(g)) == 0 {
			vec.SetNull(out, g)
		}
		out.Offsets = append(out.Offsets, groups.Offsets[g+1]-groups.Offsets[0])
	}
	rows := groups.allRows()
	element := out.Type.(*arrow.ListType).Elem()
	size := len(rows)*cmp.Or(columnar.Width(element), 4) + rowstore.StoredBytes(groups.Args, rows)
	if size > vec.BatchBytes {
		if err := mem.HoldResult(groups.Account, out, size); err != nil {
			return err
		}
	}
	if element.ID() == groups.Args[0].Type().ID() {
		groups.Args[0].Gather(rows, out.Children[0])
		return nil
	}
	// A list holds a 64-bit decimal in 128 bits.
	values, elements := groups.Args[0], out.Children[0]
	elements.Type = element
	short, wide := vec.BytesAs[int64](values.Fixed()), columnar.Values[i128.Int](vec.FixedOutput(elements, len(rows)))
	for i, row := range rows {
		wide[i] = i128.From64(short[row])
		if values.IsNull(int(row)) {
			vec.SetNull(elements, i)
		}
	}
	return nil
}
