package exectest

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
)

// Panicking returns an operator whose Next panics.
func Panicking(schema *arrow.Schema) operator.Operator { return &panicOp{Source{Output: schema}} }

// panicOp fails as a broken kernel would.
type panicOp struct{ Source }

func (p *panicOp) Next(context.Context) (*columnar.Batch, error) { panic("broken kernel") }

// Numbered makes rows of a key, a number and a text; key gives the key of row i.
func Numbered(rows int, key func(i int) int64) (*arrow.Schema, []*columnar.Batch) {
	return NumberedBy(1000, rows, key)
}

// NumberedBy is like Numbered, with size rows per batch.
func NumberedBy(size, rows int, key func(i int) int64) (*arrow.Schema, []*columnar.Batch) {
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt, catalog.Text)
	var out []*columnar.Batch
	for lo := 0; lo < rows; lo += size {
		n := min(size, rows-lo)
		b := &columnar.Batch{Len: n, Cols: []*columnar.Vector{
			vectest.Ints(catalog.BigInt, n, func(i int) int64 { return key(lo + i) }),
			vectest.Ints(catalog.BigInt, n, func(i int) int64 { return int64((lo + i) * 7919 % rows) }),
			{Type: catalog.Text, Len: n, Offsets: []int32{0}},
		}}
		for i := range n {
			b.Cols[2].Data = fmt.Appendf(b.Cols[2].Data, "text %d", (lo+i)*31%rows)
			b.Cols[2].Offsets = append(b.Cols[2].Offsets, int32(len(b.Cols[2].Data)))
		}
		out = append(out, b)
	}
	return schema, out
}

// Source is an operator that emits fixed batches. It overwrites each batch at the next
// call, which exposes consumers that keep a batch too long.
type Source struct {
	Output  *arrow.Schema     // schema of the batches
	Batches []*columnar.Batch // batches to emit
	last    *columnar.Batch
	Err     error // returned after the last batch
	Endless bool  // repeat the batches forever
	Pos     int   // index of the next batch
	Closed  *int  // counts calls of Close, if not nil
}

func (m *Source) Schema() *arrow.Schema { return m.Output }

// closing guards the counters of Sources. The parts of an operator share one, and close their inputs concurrently.
var closing sync.Mutex

func (m *Source) Close() error {
	if m.Closed != nil {
		closing.Lock()
		*m.Closed++
		closing.Unlock()
	}
	m.spoil()
	return nil
}

func (m *Source) spoil() {
	if m.last == nil {
		return
	}
	for _, v := range m.last.Cols {
		spoilVector(v)
	}
	for i := range m.last.Sel {
		m.last.Sel[i] = math.MaxInt32
	}
	m.last = nil
}

func spoilVector(v *columnar.Vector) {
	for i := range v.Data {
		v.Data[i] = 0xa5
	}
	for i := range v.Codes {
		v.Codes[i] = math.MaxInt32
	}
	for i := range v.Valid {
		v.Valid[i] = 0xa5
	}
	for i := range v.Offsets {
		v.Offsets[i] = -1
	}
	for _, c := range v.Children {
		spoilVector(c)
	}
	if v.Dict != nil {
		spoilVector(v.Dict)
	}
}

// Next returns a copy of the next batch.
func (m *Source) Next(ctx context.Context) (*columnar.Batch, error) {
	m.spoil()
	if err := execerr.Canceled(ctx); err != nil {
		return nil, err
	}
	if m.Pos >= len(m.Batches) {
		if !m.Endless || len(m.Batches) == 0 {
			return nil, m.Err
		}
		m.Pos = 0
	}
	b := m.Batches[m.Pos]
	m.Pos++
	m.last = &columnar.Batch{Len: b.Len, Sel: slices.Clone(b.Sel)}
	for _, v := range b.Cols {
		m.last.Cols = append(m.last.Cols, copyVector(v))
	}
	return m.last, nil
}

func copyVector(v *columnar.Vector) *columnar.Vector {
	c := *v
	c.Data, c.Codes, c.Valid, c.Offsets = slices.Clone(v.Data), slices.Clone(v.Codes), slices.Clone(v.Valid), slices.Clone(v.Offsets)
	if v.Dict != nil {
		c.Dict = copyVector(v.Dict)
	}
	c.Children = nil
	for _, child := range v.Children {
		c.Children = append(c.Children, copyVector(child))
	}
	return &c
}

// Distribute assigns batches randomly to n Sources.
func Distribute(g *vectest.Generator, schema *arrow.Schema, batches []*columnar.Batch, n int, closed *int) []operator.Operator {
	parts := make([]operator.Operator, n)
	for i := range parts {
		parts[i] = &Source{Output: schema, Closed: closed}
	}
	for _, b := range batches {
		m := parts[g.IntN(n)].(*Source)
		m.Batches = append(m.Batches, b)
	}
	return parts
}
