package partition

import (
	"context"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// Range is the partitions [From, To).
type Range struct{ From, To int }

// Reader divides stored partitions into pieces. The zero value is ready.
type Reader struct{ piece piece }

// piece is up to a batch of stored rows. Its columns are copied or read from disk only on demand.
type piece struct {
	rows   *Rows
	len    int
	hashes []uint32
	store  *rowstore.Store // with runs, of rows in memory
	runs   []rowstore.Run
	page   *page // of rows on disk, else nil

	stored, widened []*columnar.Vector
	loaded          []bool // by column: out has all rows
	picked          []int32
	pickedHashes    []uint32
	out             columnar.Batch
}

// Each passes the rows of some partitions to f, with their hashes by row if those are kept.
func (r *Reader) Each(ctx context.Context, inputs []*Rows, partitions Range, f func(*columnar.Batch, []uint32) error) error {
	return r.eachPiece(ctx, inputs, partitions, func(p *piece) error { return p.send(nil, f) })
}

// eachPiece is Each for pieces, which are valid during the call.
func (r *Reader) eachPiece(ctx context.Context, inputs []*Rows, partitions Range, f func(*piece) error) error {
	for _, rows := range inputs {
		for _, b := range rows.blocks {
			if err := r.eachOfBlock(ctx, rows, b, partitions, f); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *Reader) eachOfBlock(ctx context.Context, rows *Rows, b *block, partitions Range, f func(*piece) error) error {
	p, columns := &r.piece, rows.schema.NumFields()
	p.rows, p.store, p.page = rows, b.store, nil
	p.stored, p.widened = vec.ChildVectors(p.stored, columns), vec.ChildVectors(p.widened, columns)
	p.loaded, p.out.Cols = kernel.Sized(p.loaded, columns), kernel.Sized(p.out.Cols, columns)
	visit := func() error {
		clear(p.loaded)
		if err := execerr.Canceled(ctx); err != nil {
			return err
		}
		return f(p)
	}
	if b.store == nil {
		return p.eachPage(b.pages[partitions.From:partitions.To], visit)
	}
	for next := 0; next < len(b.starts); {
		next = p.takeRuns(b, next, partitions)
		if p.len == 0 {
			break
		}
		if err := visit(); err != nil {
			return err
		}
	}
	return nil
}

func (p *piece) eachPage(partitions [][]page, visit func() error) error {
	for _, pages := range partitions {
		for i := range pages {
			p.page, p.len = &pages[i], pages[i].rows
			p.hashes = vec.Resize(p.hashes, int(p.page.hashes.size/4))
			if err := p.rows.file.read(p.page.hashes, columnar.Bytes(p.hashes)); err != nil {
				return err
			}
			if err := visit(); err != nil {
				return err
			}
		}
	}
	return nil
}

// takeRuns makes the piece from the batches of a block, from next on. It returns the first batch that is left.
func (p *piece) takeRuns(b *block, next int, partitions Range) int {
	maxRows, maxBytes := threshold.BatchRows.Int(), threshold.BatchBytes.Int()
	p.runs, p.hashes, p.len = p.runs[:0], p.hashes[:0], 0
	for bytes := 0; next < len(b.starts); next++ {
		lo, hi := b.starts[next][partitions.From], b.starts[next][partitions.To]
		if lo == hi {
			continue
		}
		for _, c := range b.store.Cols {
			bytes += c.RangeBytes(int(lo), int(hi))
		}
		if p.len > 0 && (p.len+int(hi-lo) > maxRows || bytes > maxBytes) {
			break
		}
		p.runs, p.len = append(p.runs, rowstore.Run{Lo: lo, Hi: hi}), p.len+int(hi-lo)
		if len(b.hashes) > 0 {
			p.hashes = append(p.hashes, b.hashes[lo:hi]...)
		}
	}
	return next
}

// gatherStored returns the rows of a piece in memory, in the types in which they are stored.
func (p *piece) gatherStored() *columnar.Batch {
	for i, c := range p.store.Cols {
		c.GatherRuns(p.runs, p.len, p.stored[i])
	}
	return &columnar.Batch{Cols: p.stored, Len: p.len}
}

// column returns all rows of a column.
func (p *piece) column(i int) (*columnar.Vector, error) {
	if p.loaded[i] {
		return p.out.Cols[i], nil
	}
	if p.page == nil {
		p.store.Cols[i].GatherRuns(p.runs, p.len, p.stored[i])
	} else if err := p.rows.file.readColumn(&p.page.cols[i], p.stored[i]); err != nil {
		return nil, err
	}
	p.restore(i)
	p.loaded[i] = true
	return p.out.Cols[i], nil
}

// restore gives the output a stored column in its original type.
func (p *piece) restore(i int) {
	v, original := p.stored[i], p.rows.schema.Field(i).Type
	if columnar.Width(v.Type) < columnar.Width(original) {
		widen(v, original, p.widened[i])
		v = p.widened[i]
	}
	p.out.Cols[i] = v
}

// send passes the rows at some ascending positions to f, or all rows for nil. It must be the last use of the piece.
func (p *piece) send(positions []int32, f func(*columnar.Batch, []uint32) error) error {
	if positions != nil && p.page == nil && 2*len(positions) <= p.len {
		b := p.pick(positions)
		return f(b, p.pickedHashes)
	}
	for i := range p.out.Cols {
		if _, err := p.column(i); err != nil {
			return err
		}
	}
	p.out.Len, p.out.Sel = p.len, positions
	return f(&p.out, p.hashes)
}

// pick copies only the rows at some positions. The hashes must be kept.
func (p *piece) pick(positions []int32) *columnar.Batch {
	p.picked, p.pickedHashes = vec.Resize(p.picked, len(positions)), vec.Resize(p.pickedHashes, len(positions))
	runs, first := p.runs, int32(0) // first is the position of runs[0]
	for i, at := range positions {
		for at-first >= runs[0].Hi-runs[0].Lo {
			first, runs = first+runs[0].Hi-runs[0].Lo, runs[1:]
		}
		p.picked[i], p.pickedHashes[i] = runs[0].Lo+at-first, p.hashes[at]
	}
	for i, c := range p.store.Cols {
		c.Gather(p.picked, p.stored[i])
		p.restore(i)
	}
	p.out.Len, p.out.Sel = len(positions), nil
	return &p.out
}
