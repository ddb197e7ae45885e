package records

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/assign"
	"skein/sqlstate"
)

// Gap says that some rows of a step omit a column that has a default.
//
// A statement either names a column or leaves it to its default, for all its rows. Records with n optional fields would thus
// need up to 2^n statements. They share one instead, for which the caller computes the missing defaults first.
type Gap struct {
	Column int     // in the step's schema
	Rows   []int32 // in ascending order
}

func (a Action) allowsGaps() bool { return a == Insert || a == Upsert }

// omissions has an entry for each row that omits fillable columns. The entry 0 stands for the other rows.
type omissions struct {
	// bitmaps has the entries from 1 on, each with a bit for every column of the table.
	bitmaps []byte
	size    int // of a bitmap
}

// add returns the entry of a row.
func (o *omissions) add(fillable []int, has []presence) int32 {
	if !slices.ContainsFunc(fillable, func(at int) bool { return has[at] == missing }) {
		return 0
	}
	start := len(o.bitmaps)
	o.size = columnar.BitmapBytes(len(has))
	o.bitmaps = append(o.bitmaps, make([]byte, o.size)...)
	for _, at := range fillable {
		if has[at] == missing {
			columnar.SetBit(o.bitmaps[start:], at)
		}
	}
	return int32(start/o.size + 1)
}

// has reports whether an entry omits a column.
func (o *omissions) has(entry int32, at int) bool {
	return entry > 0 && columnar.Bit(o.bitmaps[int(entry-1)*o.size:], at)
}

// hasValue reports whether a row gives a column its value.
func (s *shapes) hasValue(r row, at int) bool {
	return !s.omissions.has(r.omits, at) && slices.Contains(s.all[r.shape].columns, at)
}

// columnsWithGaps returns the columns of a step. It leaves out those that all rows omit, because the server fills them itself.
func (s *shapes) columnsWithGaps(shape shape, changes []change) (columns []int, gaps []Gap) {
	if !slices.ContainsFunc(changes, func(c change) bool { return c.omits > 0 }) {
		return shape.columns, nil
	}
	for _, at := range shape.columns {
		gap := Gap{Column: len(columns)}
		for i := 0; i < len(changes) && s.target.columns[at].isFillable; i++ {
			if s.omissions.has(changes[i].omits, at) {
				gap.Rows = append(gap.Rows, int32(i))
			}
		}
		if len(gap.Rows) == len(changes) {
			continue
		}
		columns = append(columns, at)
		if len(gap.Rows) > 0 {
			gaps = append(gaps, gap)
		}
	}
	return columns, gaps
}

// Filled returns the step with defaults in its gaps. defaults has a column for each gap, whose nth value is for the gap's nth row.
func (s Step) Filled(defaults []arrow.RecordBatch) (Step, error) {
	parts := make([]*columnar.Batch, len(s.vectors))
	for i, part := range s.vectors {
		parts[i] = &columnar.Batch{Cols: slices.Clone(part.Cols), Len: part.Len, Sel: part.Sel}
	}
	for i, gap := range s.Gaps {
		values, err := importColumn(defaults, i, parts[0].Cols[gap.Column].Type)
		if err != nil {
			return s, err
		}
		if values.Len < len(gap.Rows) {
			return s, sqlstate.New(sqlstate.InternalError, "the server has sent %d defaults for %d rows", values.Len, len(gap.Rows))
		}
		if err := gap.fill(parts, values); err != nil {
			return s, err
		}
	}
	s.Gaps, s.vectors, s.Rows = nil, parts, nil
	for _, part := range parts {
		rows, err := columnar.ToArrow(part, s.Schema)
		if err != nil {
			return s, err
		}
		s.Rows = append(s.Rows, rows)
	}
	return s, nil
}

// importColumn returns one column of some batches as a vector of a physical type.
func importColumn(batches []arrow.RecordBatch, column int, physical arrow.DataType) (*columnar.Vector, error) {
	vectors := make([]*columnar.Vector, len(batches))
	for i, batch := range batches {
		v, err := assign.Import(batch.Column(column), physical)
		if err != nil {
			return nil, err
		}
		vectors[i] = v
	}
	return columnar.Concat(physical, vectors)
}

// fill replaces the gap's column in the parts of a step.
func (g Gap) fill(parts []*columnar.Batch, defaults *columnar.Vector) error {
	first, used := 0, 0 // the part's first row in the step, and the defaults of the earlier parts
	for _, part := range parts {
		count, _ := slices.BinarySearch(g.Rows[used:], int32(first+part.Rows()))
		// The defaults follow the part's own values, and each row picks one or the other.
		both, err := columnar.Concat(defaults.Type, []*columnar.Vector{part.Cols[g.Column], defaults.Slice(used, used+count)})
		if err != nil {
			return err
		}
		picks := make([]int32, part.Len)
		for i := range picks {
			picks[i] = int32(i)
		}
		for n, row := range g.Rows[used : used+count] {
			at := row - int32(first)
			if part.Sel != nil {
				at = part.Sel[at]
			}
			picks[at] = int32(part.Len + n)
		}
		part.Cols[g.Column] = columnar.Gather(both, picks, nil)
		first, used = first+part.Rows(), used+count
	}
	return nil
}
