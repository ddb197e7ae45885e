package writer

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/types/coltype"
)

// pageBytes is the size before encoding from which a page ends with its batch.
const pageBytes = 512 << 10

// leaf collects one row group of a Parquet column: a scalar, possibly inside lists and structs.
type leaf struct {
	parquetType
	column string // the name of the outermost column
	path   []int  // the ordinal of that column, then of a child at each depth
	lists  int    // around the scalar; the greatest repetition level
	// required are the definition levels that stand for a NULL in a required Field.
	required []int
	// omitted are the same for the entries and keys of maps. The file has no such levels.
	omitted []byte

	def, rep []byte // definition and repetition levels; rep is empty without lists
	plain    []byte // the values that are not NULL
	values   int
	pageEnds []position // of all pages but the last

	rows []int32 // of the innermost vector that hold values of the current batch
}

// position is a place in the data of a leaf.
type position struct{ levels, values, plain int }

func (p position) bytes() int { return 2*p.levels + p.plain }

func (l *leaf) size() position { return position{len(l.def), l.values, len(l.plain)} }

// maxDef is the definition level of a value. Every node but the omitted ones is optional, and lists also repeat.
func (l *leaf) maxDef() int { return len(l.path) + l.lists - len(l.omitted) }

// collect appends the leaf's part of an expanded column.
func (l *leaf) collect(v *columnar.Vector) (err error) {
	var start position
	if n := len(l.pageEnds); n > 0 {
		start = l.pageEnds[n-1]
	}
	if l.size().bytes()-start.bytes() >= pageBytes {
		l.pageEnds = append(l.pageEnds, l.size())
	}
	if len(l.path) == 1 && v.NullCount() == 0 {
		for range v.Len {
			l.def = append(l.def, 1)
		}
	} else {
		l.rows = l.rows[:0]
		for row := range v.Len {
			l.shred(v, l.path[1:], row, 0, 0, 0)
		}
		if len(l.rows) == 0 {
			return nil
		}
		for _, child := range l.path[1:] {
			v = v.Children[child]
		}
		v = columnar.Gather(v, l.rows, nil)
	}
	l.values += v.Len
	l.plain, err = l.appendPlain(l.plain, v)
	return err
}

// shred appends the levels of one value. def counts its defined ancestors, lists counts
// the lists around it, and rep is the repetition level of its first entry.
func (l *leaf) shred(v *columnar.Vector, path []int, row int, def, rep, lists byte) {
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
	l.def = append(l.def, def)
	if l.lists > 0 {
		l.rep = append(l.rep, rep)
	}
}

func (l *leaf) reset() {
	l.def, l.rep, l.plain = emptied(l.def), emptied(l.rep), emptied(l.plain)
	l.values, l.pageEnds = 0, l.pageEnds[:0]
}

// emptied keeps the memory of a buffer only if it was well used. Otherwise every column
// would keep the size of its largest row group.
func emptied(buffer []byte) []byte {
	if cap(buffer) > 2*len(buffer) {
		return nil
	}
	return buffer[:0]
}

// expanded returns v without constants and dictionaries at any depth.
func expanded(v *columnar.Vector) (*columnar.Vector, error) {
	if v.Type.ID() == arrow.NULL {
		return v, nil
	}
	v, err := v.Flatten()
	if err != nil || !coltype.IsNested(v.Type) {
		return v, err
	}
	out := *v
	out.Children = slices.Clone(v.Children)
	for i, child := range v.Children {
		out.Children[i], err = expanded(child)
		if err != nil {
			return nil, err
		}
	}
	return &out, nil
}
