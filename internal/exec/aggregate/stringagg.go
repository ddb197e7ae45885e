package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

func init() {
	register(Func{
		Name:     "string_agg",
		Params:   []Param{{Accepts: isString}, {LikeFirst: true}}, // value, separator
		Result:   firstArg,
		Holistic: &Holistic{Concatenates: true, Supports: supportsStrings, Emit: emitStrings},
		Slide:    concatenating("string_agg", emitStrings),
	})
}

func isString(dt arrow.DataType) bool { return dt.ID() == arrow.STRING || dt.ID() == arrow.BINARY }

func supportsStrings(args []arrow.DataType, result arrow.DataType) bool {
	return (coltype.LayoutOf(result) == coltype.Bytes) &&
		arrow.TypeEqual(args[0], result) && arrow.TypeEqual(args[1], result)
}

func emitStrings(groups Groups, out *columnar.Vector) error {
	out.Len, out.Valid, out.Const, out.Dict, out.Codes = groups.len(), nil, false, nil, nil
	out.Data, out.Offsets = out.Data[:0], append(out.Offsets[:0], 0)
	if size := rowstore.StoredBytes(groups.Args, groups.allRows()); size > cap(out.Data) {
		size = max(size, min(2*cap(out.Data), vec.BatchBytes))
		if err := mem.HoldResult(groups.Account, out, size); err != nil {
			return err
		}
		out.Data = make([]byte, 0, size)
	}
	text, separator := groups.Args[0], groups.Args[1]
	for g := range groups.len() {
		rows := groups.rows(g)
		if len(rows) == 0 {
			vec.SetNull(out, g)
		}
		for i, row := range rows {
			if i > 0 {
				out.Data = append(out.Data, separator.BytesAt(int(row))...) // empty for NULL
			}
			out.Data = append(out.Data, text.BytesAt(int(row))...)
		}
		out.Offsets = append(out.Offsets, int32(len(out.Data)))
	}
	return nil
}
