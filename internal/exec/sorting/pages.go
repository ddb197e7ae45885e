package sorting

import (
	"bytes"
	"context"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/planner"
)

// Portions is the producing end of a distributed top-k. It sends the rows of a local
// top-k in pages, each with a bound on the sort keys of the unsent rows. The consumer
// reads the pages through a Cursor.
type Portions struct {
	input operator.Operator
	coder *KeyEncoder
	acct  *mem.Account
	keys  Keys
	batch *columnar.Batch // the batch being sent; nil before the first
	at    int             // rows of batch that were sent
	sel   []int32
	left  int64 // rows that the top-k may still have
}

// NewPortions pages the rows of input, which top has sorted. The caller closes the Portions, and then input.
func NewPortions(input operator.Operator, top *planner.TopK, budget *mem.Budget) (*Portions, error) {
	coder, err := NewKeyEncoder(input.Schema(), TopKOrder(top, input.Schema()))
	if err != nil {
		return nil, err
	}
	return &Portions{input: input, coder: coder, acct: mem.NewWorkingAccount(budget, "top-k"), left: top.K}, nil
}

// Close releases the memory.
func (p *Portions) Close() { p.acct.Close() }

// Send emits a page of up to rows rows, and reports whether there may be more. The last batch carries the bound: no
// unsent row has a lower key. Batches and bounds are valid during the call.
func (p *Portions) Send(ctx context.Context, rows int64, emit func(b *columnar.Batch, bound []byte) error) (more bool, err error) {
	rows = max(rows, 1)
	for rows > 0 && p.left > 0 {
		if p.batch == nil || p.at == p.batch.Rows() {
			p.batch, err = p.input.Next(ctx)
			if err != nil || p.batch == nil {
				return false, err
			}
			p.at = 0
			continue // it may be empty
		}
		n := int(min(rows, p.left, int64(p.batch.Rows()-p.at)))
		piece := p.piece(n)
		rows -= int64(n)
		p.left -= int64(n)
		var bound []byte
		if rows == 0 && p.left > 0 {
			if bound, err = p.bound(); err != nil {
				return false, err
			}
		}
		if err := emit(piece, bound); err != nil {
			return false, err
		}
	}
	return p.left > 0, nil
}

// piece is the next n rows of the batch.
func (p *Portions) piece(n int) *columnar.Batch {
	from := p.at
	p.at += n
	if n == p.batch.Rows() {
		return p.batch
	}
	p.sel = p.sel[:0]
	for i := from; i < from+n; i++ {
		p.sel = append(p.sel, int32(vec.RowAt(p.batch.Sel, i)))
	}
	return &columnar.Batch{Len: p.batch.Len, Cols: p.batch.Cols, Sel: p.sel}
}

// bound returns the key of the next row or, if that row is not loaded, of the last row sent.
func (p *Portions) bound() ([]byte, error) {
	row := int32(vec.RowAt(p.batch.Sel, min(p.at, p.batch.Rows()-1)))
	p.keys.Reset()
	if err := p.coder.Encode(&p.keys, p.batch.Cols, []int32{row}, p.batch.Len, p.acct); err != nil {
		return nil, err
	}
	key := p.keys.Key(0)
	return bytes.Clone(key[:min(len(key), threshold.TopKBoundBytes.Int())]), nil // a prefix of a bound is a bound
}
