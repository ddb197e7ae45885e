package vectest

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"math/big"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// ExactTexts formats rows and keeps their order.
func ExactTexts(rows []Row) []string {
	out := make([]string, len(rows))
	for i, r := range rows {
		out[i] = r.Text()
	}
	return out
}

// Row is one row of plain Go values: nil, bool, int64, float64, *big.Int,
// numeric.Value without trailing zeros, string, or []any for a list.
type Row []any

// Cell returns value i of v as an element of a Row.
func Cell(v *columnar.Vector, i int) any {
	if v.IsNull(i) {
		return nil
	}
	if v.Const {
		i = 0
	}
	switch coltype.LayoutOf(v.Type) {
	case coltype.Bool:
		return v.Data[i] == 1
	case coltype.Int16:
		return int64(columnar.Values[int16](v)[i])
	case coltype.Int32:
		return int64(columnar.Values[int32](v)[i])
	case coltype.Float32:
		return float64(columnar.Values[float32](v)[i])
	case coltype.Float64:
		return columnar.Values[float64](v)[i]
	case coltype.Int128:
		w := columnar.Values[vec.Word128](v)[i]
		return wideInt(int64(w[1]), w[0])
	case coltype.Interval:
		return wideInt(coltype.IntervalKey(columnar.Values[arrow.MonthDayNanoInterval](v)[i]))
	case coltype.FixedBytes:
		return string(v.Data[16*i : 16*i+16])
	case coltype.Bytes:
		if coltype.IsNumeric(v.Type) {
			return numeric.Decode(v.BytesAt(i)).Trim()
		}
		return string(v.BytesAt(i))
	case coltype.List:
		list := []any{}
		for e := v.Offsets[i]; e < v.Offsets[i+1]; e++ {
			list = append(list, Cell(v.Children[0], int(e)))
		}
		return list
	case coltype.Struct:
		fields := []any{}
		for _, c := range v.Children {
			fields = append(fields, Cell(c, i))
		}
		return fields
	}
	return columnar.Values[int64](v)[i]
}

func wideInt(hi int64, lo uint64) *big.Int {
	x := new(big.Int).Lsh(big.NewInt(hi), 64)
	return x.Add(x, new(big.Int).SetUint64(lo))
}

// RowsOf returns the selected rows of the batches.
func RowsOf(batches ...*columnar.Batch) []Row {
	var out []Row
	for _, b := range batches {
		for i := range b.Rows() {
			r := make(Row, len(b.Cols))
			for c, v := range b.Cols {
				r[c] = Cell(v, vec.RowAt(b.Sel, i))
			}
			out = append(out, r)
		}
	}
	return out
}

// SortedTexts formats rows and sorts the texts.
func SortedTexts(rows []Row) []string {
	out := make([]string, len(rows))
	for i, r := range rows {
		out[i] = r.Text()
	}
	slices.Sort(out)
	return out
}

// CompareCells orders two non-NULL cells of the same type.
func CompareCells(a, b any) int {
	switch x := a.(type) {
	case bool:
		return cmp.Compare(fmt.Sprint(x), fmt.Sprint(b))
	case int64:
		return cmp.Compare(x, b.(int64))
	case float64:
		y := b.(float64)
		switch {
		case math.IsNaN(x) && math.IsNaN(y):
			return 0
		case math.IsNaN(x):
			return 1
		case math.IsNaN(y):
			return -1
		}
		return cmp.Compare(x, y)
	case numeric.Value:
		return x.Cmp(b.(numeric.Value))
	case *big.Int:
		return x.Cmp(b.(*big.Int))
	case string:
		return bytes.Compare([]byte(x), []byte(b.(string)))
	}
	panic(fmt.Sprintf("no order for %T", a))
}
