package rowstore

import (
	"bytes"

	"skein/columnar"
	"skein/internal/exec/mem"
)

// KeepConstant lets an empty column store one value for all rows, for as long as it receives that
// constant. A short string other than NULL becomes a dictionary instead. While IsConstant holds, only Gather and
// View may read the column.
func (c *Column) KeepConstant() { c.keepsConstant = !c.packs }

// IsConstant reports whether the column stores one value for all rows.
func (c *Column) IsConstant() bool { return c.constant != nil && c.n > 0 }

// appendConstant appends n rows of v if they repeat the constant. Otherwise it stores the
// constant once for each row, and reports false.
func (c *Column) appendConstant(v *columnar.Vector, n int) (bool, error) {
	if c.n == 0 {
		c.constant = nil
		if v.Const && v.IsNull(0) && c.dict == nil {
			c.constant = columnar.NewNull(c.typ, 1)
		} else if v.Const && c.width > 0 {
			c.constant = columnar.NewConst(c.typ, mem.ReuseBytes(nil, c.width), 1)
			copy(c.constant.Data, v.Data)
		}
	}
	value, rows := c.constant, c.n
	if value == nil {
		return false, nil
	}
	if null := value.IsNull(0); v.Const && null == v.IsNull(0) && (null || bytes.Equal(value.Data, v.Data[:c.width])) {
		c.n += n
		return true, nil
	}
	c.n = 0
	err := c.appendValidity(value, nil, rows)
	if err == nil && c.width > 0 {
		err = c.appendFixed(value, nil, rows)
	} else if err == nil {
		err = c.appendBytes(value, nil, rows)
	}
	c.n = rows
	if err == nil {
		c.constant = nil
	} else {
		c.valid = mem.Free(c.acct, c.valid)
	}
	return false, err
}

// gatherConstant writes n rows of the constant to out.
func (c *Column) gatherConstant(n int, out *columnar.Vector) {
	out.Type, out.Len, out.Const, out.Dict, out.Codes, out.Valid = c.typ, n, true, nil, nil, nil
	out.Data = mem.ReuseBytes(out.Data, c.width)
	if c.width == 0 {
		out.Offsets = append(out.Offsets[:0], 0, 0)
	}
	if copy(out.Data, c.constant.Data); c.constant.IsNull(0) {
		out.Valid = []byte{0}
	}
}
