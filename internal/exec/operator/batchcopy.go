package operator

import (
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

const (
	// maxSpareBytes bounds the copies that are kept for reuse.
	maxSpareBytes = 4 << 20
	// vectorOverhead is about the memory of an empty vector.
	vectorOverhead = 192
)

// batchCopies accounts for copies of batches with one schema, and reuses their memory.
type batchCopies struct {
	acct       *mem.Account
	spare      []*batchCopy
	spareBytes int64
}

func newBatchCopies(budget *mem.Budget) *batchCopies {
	return &batchCopies{acct: mem.NewWorkingAccount(budget, "row order")}
}

// get returns a copy to fill and charge.
func (p *batchCopies) get() *batchCopy {
	last := len(p.spare) - 1
	if last < 0 {
		return new(batchCopy)
	}
	c := p.spare[last]
	p.spare[last] = nil
	p.spare, p.spareBytes = p.spare[:last], p.spareBytes-c.bytes
	return c
}

func (p *batchCopies) charge(c *batchCopy) error { return p.acct.Reserve(c.bytes) }

// put takes back a copy that was charged.
func (p *batchCopies) put(c *batchCopy) {
	p.acct.Release(c.bytes)
	if p.spareBytes+c.bytes <= maxSpareBytes {
		p.spare, p.spareBytes = append(p.spare, c), p.spareBytes+c.bytes
	}
}

func (p *batchCopies) close() {
	p.spare = nil
	p.acct.Close()
}

// batchCopy is a dense batch that shares only dictionaries, which are immutable.
type batchCopy struct {
	columnar.Batch
	bytes int64
}

// fill copies the selected rows of b, and returns the dictionary of each column. Its size includes the dictionaries
// that it keeps alive, except those in counted, which an earlier fill has returned.
func (c *batchCopy) fill(b *columnar.Batch, counted []*columnar.Vector) []*columnar.Vector {
	if c.Cols == nil {
		c.Cols = make([]*columnar.Vector, len(b.Cols))
	}
	if counted == nil {
		counted = make([]*columnar.Vector, len(b.Cols))
	}
	c.Len, c.bytes = b.Rows(), vectorOverhead
	for i, v := range b.Cols {
		switch {
		case v.Const || v.Children != nil: // Gather shares the memory of constants, also of nested ones.
			c.Cols[i] = columnar.Gather(v, vec.Rows(b.Sel, b.Len), nil).Clone()
		case b.Sel != nil:
			c.Cols[i] = columnar.Gather(v, b.Sel, c.Cols[i])
		default:
			c.Cols[i] = copyFlat(v, b.Len, c.Cols[i])
		}
		c.bytes += HeldBytes(c.Cols[i])
		if v.Dict == counted[i] {
			c.bytes -= HeldBytes(v.Dict)
		}
		counted[i] = v.Dict
	}
	return counted
}

// copyFlat copies n rows of a vector that is neither constant nor nested. It reuses dst, which may be nil.
func copyFlat(v *columnar.Vector, n int, dst *columnar.Vector) *columnar.Vector {
	if dst == nil {
		dst = new(columnar.Vector)
	}
	old := *dst
	*dst = columnar.Vector{Type: v.Type, Len: n, Dict: v.Dict}
	if v.Valid != nil {
		dst.Valid = append(old.Valid[:0], v.Valid[:columnar.BitmapBytes(n)]...)
	}
	switch width := columnar.Width(v.Type); {
	case v.Dict != nil:
		dst.Codes = append(old.Codes[:0], v.Codes[:n]...)
	case width > 0:
		dst.Data = append(old.Data[:0], v.Data[:n*width]...)
	case v.Offsets != nil:
		first := v.Offsets[0]
		dst.Data = append(old.Data[:0], v.Data[first:v.Offsets[n]]...)
		dst.Offsets = append(old.Offsets[:0], v.Offsets[:n+1]...)
		for i := 0; first != 0 && i <= n; i++ {
			dst.Offsets[i] -= first
		}
	}
	return dst
}

// HeldBytes returns the memory that a vector keeps alive. v may be nil.
func HeldBytes(v *columnar.Vector) int64 {
	if v == nil {
		return 0
	}
	total := int64(vectorOverhead+cap(v.Valid)+cap(v.Data)+4*cap(v.Offsets)+4*cap(v.Codes)) + HeldBytes(v.Dict)
	for _, child := range v.Children {
		total += HeldBytes(child)
	}
	return total
}
