package flightproto

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/types/coltype"
)

const (
	// Batches of up to smallRows rows are coalesced, and flushed at largeRows.
	smallRows  = columnar.BatchRows / 4
	largeRows  = 4 * columnar.BatchRows
	smallBytes = 64 << 10
	largeBytes = 1 << 20
)

// coalescer joins small batches, such as those of selective filters, into larger messages. For a client it joins all
// batches of a large result. It never buffers more rows than it has already sent, so the first rows go out at once, and
// a consumer that stops early causes at most twice the necessary work.
type coalescer struct {
	forClient bool
	columns   *flatColumns
	rows      int
	bytes     int
	sent      int   // rows that were sent before
	next      int   // bytes of the batch that takes has approved
	text      []int // by column: the bytes of its strings in that batch
}

// joinsAll reports whether batches of any size are coalesced.
func (g *coalescer) joinsAll() bool {
	return g.forClient && g.sent >= threshold.JoinedAfterRows.Int()
}

// takes reports whether a batch should be buffered.
func (g *coalescer) takes(b *columnar.Batch, schema *arrow.Schema) bool {
	most := smallBytes
	if g.joinsAll() {
		most = threshold.ResultMessageBytes.Int() / 2
	} else if b.Rows() > smallRows || g.rows+g.sent == 0 {
		return false
	}
	if len(b.Cols) == 0 || len(b.Cols) != schema.NumFields() {
		return false
	}
	g.next, g.text = 0, slices.Grow(g.text[:0], len(b.Cols))[:len(b.Cols)]
	for i, v := range b.Cols {
		dt := flatType(v.Type, schema.Field(i).Type)
		if g.rows > 0 && !arrow.TypeEqual(dt, g.columns.list[i].Type) {
			return false
		}
		switch width := columnar.Width(dt); {
		case width > 0:
			g.next += width * b.Rows()
		case coltype.LayoutOf(dt) == coltype.Bytes:
			g.text[i] = textBytes(v, b.Sel, b.Len)
			g.next += 4*b.Rows() + g.text[i]
		default:
			return false // the size of a nested type is not worth finding out
		}
		if v.Valid != nil {
			g.next += b.Rows() / 8
		}
	}
	return g.next <= most
}

// full reports whether the approved batch must begin another message.
func (g *coalescer) full() bool {
	return g.joinsAll() && g.bytes+g.next > threshold.ResultMessageBytes.Int()
}

// add copies the approved batch.
func (g *coalescer) add(b *columnar.Batch, schema *arrow.Schema) {
	if g.rows == 0 {
		if g.columns == nil {
			g.columns = idleColumns.Get().(*flatColumns)
		}
		g.columns.list = slices.Grow(g.columns.list[:0], len(b.Cols))[:len(b.Cols)]
		for i, v := range b.Cols {
			g.columns.list[i].reset(flatType(v.Type, schema.Field(i).Type))
		}
	}
	for i, v := range b.Cols {
		g.columns.list[i].add(v, b.Sel, b.Rows(), g.text[i])
	}
	g.rows += b.Rows()
	g.bytes += g.next
}

// enough reports whether the buffer should be flushed.
func (g *coalescer) enough() bool {
	return g.rows >= g.sent || !g.joinsAll() && (g.rows >= largeRows || g.bytes >= largeBytes)
}

// take returns the buffered rows as one batch, or nil. The batch is valid until the next add.
func (g *coalescer) take() *columnar.Batch {
	if g.rows == 0 {
		return nil
	}
	b := &columnar.Batch{Len: g.rows, Cols: make([]*columnar.Vector, len(g.columns.list))}
	for i := range g.columns.list {
		b.Cols[i] = &g.columns.list[i].Vector
	}
	g.rows, g.bytes = 0, 0
	return b
}
