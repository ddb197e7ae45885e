package writer

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet/file"

	"skein/columnar"
)

// leaf is a Parquet column: a value of a scalar type, possibly inside lists and structs.
type leaf struct {
	column string // the name of the outermost column
	path   []int  // the ordinal of that column, then of a child at each depth
	encode encoder

	// The definition and repetition levels of the current batch, and the rows of the
	// innermost vector that hold its values.
	def, rep []int16
	rows     []int32
	present  []int16 // definition levels of a flat column without NULLs
	values   columnar.Vector
}

// write appends the leaf's part of an expanded column to a chunk.
func (l *leaf) write(chunk file.ColumnChunkWriter, column *columnar.Vector) error {
	if len(l.path) == 1 && column.NullCount() == 0 {
		for len(l.present) < column.Len {
			l.present = append(l.present, 1)
		}
		return l.encode(chunk, column, l.present[:column.Len], nil)
	}
	l.def, l.rep, l.rows = l.def[:0], l.rep[:0], l.rows[:0]
	for row := range column.Len {
		l.shred(column, l.path[1:], row, 0, 0, 0)
	}
	for _, child := range l.path[1:] {
		column = column.Children[child]
	}
	if len(l.rows) == 0 {
		return l.encode(chunk, &columnar.Vector{Type: column.Type}, l.def, l.rep)
	}
	return l.encode(chunk, columnar.Gather(column, l.rows, &l.values), l.def, l.rep)
}

// shred appends the levels of one value. def counts its defined ancestors, lists counts
// the lists around it, and rep is the repetition level of its first entry.
func (l *leaf) shred(v *columnar.Vector, path []int, row int, def, rep, lists int16) {
	switch {
	case v.IsNull(row):
	case len(path) == 0:
		def, l.rows = def+1, append(l.rows, int32(row))
	case v.Type.ID() == arrow.STRUCT:
		l.shred(v.Children[path[0]], path[1:], row, def+1, rep, lists)
		return
	default:
		from, to := v.Elements(row)
		for i := from; i < to; i++ {
			l.shred(v.Children[0], path[1:], i, def+2, rep, lists+1)
			rep = lists + 1
		}
		if from < to {
			return
		}
		def++
	}
	l.def, l.rep = append(l.def, def), append(l.rep, rep)
}
