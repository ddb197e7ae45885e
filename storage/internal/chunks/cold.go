package chunks

import (
	"errors"

	"skein/storage/internal/bucket"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
)

// This file reads the chunks that are in the bucket. A reader would wait for one request after another, so its user first
// announces the ranges that it will need.

// WithBucket returns a copy that reads cold chunks through a client. With nil it fails for them.
func (r *Reader) WithBucket(b *bucket.Client) *Reader {
	out := *r
	out.bucket = b
	return &out
}

// Once returns a copy that keeps what it fetches out of the disk cache.
func (r *Reader) Once() *Reader {
	out := *r
	out.once = true
	return &out
}

func (r *Reader) access() bucket.Access {
	if r.tally == nil {
		return bucket.Access{Once: r.once}
	}
	return bucket.Access{Tally: &r.tally.Bucket, Once: r.once}
}

// coldPiece is pieces for a cold chunk.
func (r *Reader) coldPiece(meta *segment.Meta, c segment.ChunkRef, chunk *encoding.Buffer, use func(*encoding.Buffer) error) error {
	if r.bucket == nil {
		return errors.New("a reader that must not wait for the bucket needs a cold column")
	}
	if c.Size == 0 {
		return use(chunk)
	}
	r.countRead()
	return r.bucket.Read(meta.ColdRange(c), r.access(), func(src []byte) error {
		chunk.Add(src)
		return use(chunk)
	})
}

func (c storedChunk) isCold() bool { return c.meta.Columns[c.at].Chunk.IsCold() }

// inLocalDirectory reports whether the skeleton has a copy of a cold chunk's bytes up to an offset.
func (c storedChunk) inLocalDirectory(to int) bool {
	return c.isCold() && c.piece == nil && to <= int(c.stored().Directory.Size)
}

// Rows says which rows of a segment a reader needs.
type Rows struct {
	From, To int
	Skip     []bool // nil, or the blocks of segment.BlockRows rows that it does not need
}

func (rows Rows) has(from, to int) bool {
	for row := max(from, rows.From); row < min(to, rows.To); row += segment.BlockRows - row%segment.BlockRows {
		if rows.Skip == nil || !rows.Skip[row/segment.BlockRows] {
			return true
		}
	}
	return false
}

// Prefetch starts to fetch some results of AppendColdRanges.
func (r *Reader) Prefetch(ranges []bucket.Range) {
	if r.bucket != nil && len(ranges) > 0 {
		r.bucket.Prefetch(ranges, r.access())
	}
}

// Window returns how many bytes a scan should prefetch at most.
func (r *Reader) Window() int64 {
	if r.bucket == nil {
		return 0
	}
	if left := r.meter().Remaining().Fetch; left > 0 { // A scan that ends early must not pass its limit by prefetching.
		return min(r.bucket.Window(), left/4)
	}
	return r.bucket.Window()
}

// PrefetchRows starts to fetch some rows of some columns, if their segment is cold.
func (r *Reader) PrefetchRows(id uint64, meta *segment.Meta, columns []int, rows Rows) {
	if meta.Cold == nil {
		return
	}
	var ranges []bucket.Range
	for _, col := range columns {
		ranges = r.AppendColdRanges(ranges, id, meta, col, rows)
	}
	r.Prefetch(ranges)
}

// PrefetchChunks starts to fetch all cold chunks of a segment, or those of some columns.
func (r *Reader) PrefetchChunks(meta *segment.Meta, columns ...int) {
	var ranges []bucket.Range
	add := func(at int) {
		if at >= 0 && meta.Columns[at].Chunk.IsCold() {
			ranges = append(ranges, meta.ColdRange(meta.Columns[at].Chunk))
		}
	}
	for at := 0; columns == nil && at < len(meta.Columns); at++ {
		add(at)
	}
	for _, col := range columns {
		add(meta.ColumnIndex(r.table.ColumnID(col)))
	}
	r.Prefetch(ranges)
}

// AppendColdRanges appends what the bucket must deliver for some rows of a column. It reads only local data. After an error
// it appends nothing, and the read of the rows reports that error.
func (r *Reader) AppendColdRanges(dst []bucket.Range, id uint64, meta *segment.Meta, col int, rows Rows) []bucket.Range {
	c := r.chunk(id, meta, col)
	if c.at < 0 || !c.isCold() || c.inMemory() {
		return dst
	}
	if c.stored().Shredded {
		return c.appendPieces(dst, false)
	}
	if c.path != nil { // The documents are text.
		c.col, c.path = c.path.Column, nil
	}
	size := int(c.stored().Chunk.Size)
	if all := rows.Skip == nil && rows.To-rows.From == meta.Rows; all || !c.hasDirectory() {
		return append(dst, c.coldRange(0, size))
	}
	d, err := encoding.ReadExtents(meta.Rows, size, c.stored().Directory, c.readRange)
	if err != nil {
		return dst
	}
	if shared := int(c.stored().Directory.Size); shared < d.Start(0) {
		dst = append(dst, c.coldRange(shared, d.Start(0)))
	}
	for block, per := rows.From/d.BlockRows(), d.BlockRows(); block*per < rows.To; block++ {
		if rows.has(block*per, (block+1)*per) {
			dst = append(dst, c.coldRange(d.Start(block), d.Start(block+1)))
		}
	}
	return dst
}

// AppendZoneRanges appends what the bucket must deliver for WithPathZones.
func (r *Reader) AppendZoneRanges(dst []bucket.Range, id uint64, meta *segment.Meta, wanted func(col int) bool) []bucket.Range {
	for col := r.firstPath(); col < len(r.table.Columns); col++ {
		c := r.chunk(id, meta, col)
		if c.at >= 0 && c.isCold() && c.stored().Shredded && wanted(col) && !r.store.Cache().Has(c.key(cache.Directory)) {
			dst = c.appendPieces(dst, true)
		}
	}
	return dst
}

// inMemory reports whether the cache has all rows of the column.
func (c storedChunk) inMemory() bool {
	return c.r.store.Cache().Has(c.valuesKey()) || c.r.store.Cache().Has(c.key(cache.Stored))
}

func (c storedChunk) coldRange(from, to int) bucket.Range {
	return c.meta.ColdRange(c.meta.Within(c.ref(), from, to))
}

// appendPieces appends the pieces of a shredded chunk from which the column, or its zone maps, are computed.
func (c storedChunk) appendPieces(dst []bucket.Range, zones bool) []bucket.Range {
	d, err := c.documents()
	if err != nil {
		return dst
	}
	for index := range d.plan.Pieces(zones) {
		if piece := d.piece(index); !piece.inMemory() {
			dst = append(dst, c.meta.ColdRange(piece.ref()))
		}
	}
	return dst
}
