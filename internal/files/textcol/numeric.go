package textcol

import (
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// numerics returns the conversion to a numeric type.
func numerics(c *Converter, t *coltype.NumericType) func(Fail) *columnar.Vector {
	parse := number(c, func(p []byte) (numeric.Value, error) {
		x, err := numeric.Parse(p)
		if err != nil || t.Precision == 0 {
			return x, err
		}
		return x.Fit(t.Precision, t.Scale)
	})
	return func(fail Fail) *columnar.Vector {
		out := &c.out
		out.Offsets, out.Data = kernel.Sized(out.Offsets, c.rows+1), out.Data[:0]
		for row := range c.rows {
			cell := c.cells[row*c.width]
			p := cell.Text(c.data)
			var x numeric.Value
			var err error
			c.kind = cell.Kind()
			if c.isNull(p, c.kind, true) {
				c.setNull(row)
			} else if len(out.Data) > maxNumericBytes {
				err = errLongNumerics
			} else if x, err = parse(p); err != nil {
				err = c.explain(p, err)
			}
			if err != nil && !fail(row, err) {
				return nil
			}
			out.Data = x.Append(out.Data)
			out.Offsets[row+1] = int32(len(out.Data))
		}
		return out
	}
}

// maxNumericBytes bounds a column of one block, because a short text such as 1e100000 is a long value.
const maxNumericBytes = 256 << 20

var errLongNumerics = sqlstate.New(sqlstate.ProgramLimitExceeded, "the numerics of neighboring rows exceed %d MiB", maxNumericBytes>>20).
	WithHint("Load the rows from several smaller files.")
