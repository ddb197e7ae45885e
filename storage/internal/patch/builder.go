package patch

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sort"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/alloc"
	"skein/internal/base/batchsize"
	"skein/internal/types/coltype"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/encoding"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// maxColumnsBytes bounds the types and defaults in a description, which each part of a patch carries.
const maxColumnsBytes = 256 << 10

// maxSegmentBytes bounds a derived segment, encoded and decoded. Each patch could otherwise add a wide
// column, until a replica cannot hold the segment in memory to compact it or to encode it anew.
const maxSegmentBytes = 128 << 20

// batchBytes ends a batch of whole rows. Dictionaries and defaults may expand to much more than their chunks.
const batchBytes = 4 << 20

// Scans pass over holes until compaction removes them. These constants bound that cost.
const (
	// sparsest is the most positions of a patch per row.
	sparsest = 32
	// A patch with more than sparse positions per row needs a tablet with at most mostPositions per live row.
	sparse        = 8
	mostPositions = 2.5
)

// Costs, in units of one value of a fixed size in a patch.
const (
	// heavyValue is the cost of a key or of a variable-size value.
	heavyValue = 4
	// copyFactor applies to a copied value, which is also decoded and gathered.
	copyFactor = 4
)

// Builder sorts the new values of updated rows by the segments that have the rows. The rows may come in
// any order. One goroutine uses it.
type Builder struct {
	// ShareFrom is the least row id whose segment may get a patch.
	ShareFrom uint64

	format   encoding.Format
	reader   *chunks.Reader
	segments []*manifest.Entry
	changed  []int          // ordinals in the reader's table
	narrow   *catalog.Table // of those columns
	columns  []byte         // see encodeColumns
	// The costs of a copied row, and of a position in a patch.
	rowCost, positionCost int
	fewHoles              bool // see mostPositions

	pieces  map[int]*Piece // by index in segments
	bytes   int64          // of the pieces
	batches int
	run     []int32          // scratch of Add
	located []manifest.Place // of the ids that Add has left, once one was in a sorted run
}

// Piece is the new values of some rows of one segment.
type Piece struct {
	b      *Builder
	index  int // of source
	source *manifest.Entry
	rows   []int32 // positions in source, in the order of values
	values []*columnar.Builder
	bytes  int64
	batch  int     // the last one with a row
	sel    []int32 // its rows in that batch
}

// NewBuilder returns a Builder for the rows of a manifest, which must stay pinned. changed are the
// ordinals of the columns with new values. missing is ScanOptions.DefaultOf.
func NewBuilder(format encoding.Format, r *chunks.Reader, segments []*manifest.Entry,
	changed []int, missing func(column int) *columnar.Vector) (*Builder, error) {
	table := r.Table()
	b := &Builder{format: format, reader: r.WithDefaults(missing), segments: segments, changed: changed, pieces: map[int]*Piece{},
		narrow: &catalog.Table{Schema: table.Schema, Name: table.Name}}
	for _, at := range changed {
		c := table.Columns[at]
		c.ID = table.ColumnID(at)
		b.narrow.Columns = append(b.narrow.Columns, c)
	}
	b.positionCost = 1
	for at, c := range table.Columns {
		cost := 1
		variable := columnar.Width(catalog.PhysicalType(c.Type)) == 0 && !coltype.IsNumeric(c.Type) // Most numerics are words.
		if variable || slices.Contains(table.PrimaryKey, at) {
			cost = heavyValue
		}
		b.rowCost += copyFactor * cost
		if slices.Contains(changed, at) {
			b.positionCost += cost
		}
	}
	positions, live := 0, 0
	for _, s := range segments {
		if s.LiveRows() > 0 {
			positions, live = positions+s.Meta.Rows, live+s.LiveRows()
		}
	}
	b.fewHoles = float64(positions) <= mostPositions*float64(live)
	var err error
	b.columns, err = encodeColumns(table, changed, missing)
	return b, err
}

// Bytes is the memory of the values that the Builder holds.
func (b *Builder) Bytes() int64 { return b.bytes }

// Add takes rows with their ids and a vector for each changed column. It returns the pieces that now have
// all live rows of their segments. It fails with 40001 if compaction has taken out one of the rows.
func (b *Builder) Add(ids []uint64, values []*columnar.Vector) (full []*Piece, err error) {
	b.batches, b.located = b.batches+1, nil
	var touched []*Piece
	for at := 0; at < len(ids); at += len(b.run) {
		p, err := b.pieceOf(ids[at:])
		if err != nil {
			return nil, err
		}
		if p.batch != b.batches {
			p.batch, p.sel, touched = b.batches, p.sel[:0], append(touched, p)
		}
		p.reserve(b.run)
		p.rows = append(p.rows, b.run...)
		for k := 0; k < len(b.run) && len(b.run) < len(ids); k++ {
			p.sel = append(p.sel, int32(at+k))
		}
	}
	for _, p := range touched {
		sel, bytes := p.sel, int64(4*cap(p.rows))
		if len(touched) == 1 {
			sel = nil
		}
		for c, to := range p.values {
			to.Grow(cap(p.rows) - to.Len())
			if err := to.AppendVector(values[c], sel); err != nil {
				return nil, err
			}
			bytes += int64(max(to.Size(), cap(p.rows)*columnar.Width(to.Type())))
		}
		b.bytes, p.bytes = b.bytes+bytes-p.bytes, bytes
		if len(p.rows) >= p.source.LiveRows() {
			full = append(full, b.take(p))
		}
	}
	return full, nil
}

// reserve makes room for a run of rows. After a long and dense run, the rest of the segment is likely to follow.
func (p *Piece) reserve(run []int32) {
	need := len(p.rows) + len(run)
	if need <= cap(p.rows) {
		return
	}
	room := p.source.LiveRows()
	if span := int(run[len(run)-1] - run[0]); len(run) < segment.BlockRows/4 || span < 0 || span > 2*len(run) {
		room = min(room, 2*need)
	}
	p.rows = append(alloc.Uncleared[int32](max(room, need))[:0], p.rows...)
}

// nextRun sets b.run to the positions of the leading ids that lie in one segment, and returns that segment's index. The
// run is empty if the first row is gone.
func (b *Builder) nextRun(ids []uint64) (i int, err error) {
	b.run = b.run[:0]
	if b.located == nil {
		if i = sort.Search(len(b.segments), func(i int) bool { return b.segments[i].FirstRow > ids[0] }) - 1; i < 0 {
			return i, nil
		}
		if b.segments[i].Member == nil {
			b.run = b.segments[i].AppendLeading(b.run, ids)
			return i, nil
		}
		b.located, err = b.locate(ids)
		if err != nil {
			return i, err
		}
	}
	for i = int(b.located[0].Segment); i >= 0 && len(b.located) > 0 && int(b.located[0].Segment) == i; b.located = b.located[1:] {
		b.run = append(b.run, b.located[0].Row)
	}
	return i, nil
}

// locate is manifest.Places for ids in any order.
func (b *Builder) locate(ids []uint64) ([]manifest.Place, error) {
	order := sortedIndexes(len(ids), func(x, y int32) int { return cmp.Compare(ids[x], ids[y]) })
	ascending, places := make([]uint64, len(ids)), make([]manifest.Place, len(ids))
	for at, i := range order {
		ascending[at] = ids[i]
	}
	found, err := manifest.Places(b.reader, b.segments, ascending)
	for at, place := range found {
		places[order[at]] = place
	}
	return places, err
}

// pieceOf calls nextRun and returns the piece of that segment, which it starts if there is none.
func (b *Builder) pieceOf(ids []uint64) (p *Piece, err error) {
	i, err := b.nextRun(ids)
	if err != nil {
		return nil, err
	}
	if len(b.run) == 0 {
		return nil, sqlstate.New(sqlstate.SerializationFailure, "could not serialize access to %q due to concurrent update", b.narrow.Name).
			WithHint("Run the transaction again.").Because(sqlstate.ConcurrentChange, sqlstate.Object{})
	}
	if p = b.pieces[i]; p == nil {
		p = &Piece{b: b, index: i, source: b.segments[i], values: make([]*columnar.Builder, len(b.changed))}
		for c := range p.values {
			p.values[c], err = columnar.NewBuilder(catalog.PhysicalType(b.narrow.Columns[c].Type))
			if err != nil {
				return nil, err
			}
		}
		b.pieces[i] = p
	}
	return p, nil
}

func (b *Builder) take(p *Piece) *Piece {
	delete(b.pieces, p.index)
	b.bytes -= p.bytes
	return p
}

// Shrink removes and returns pieces until the rest fit in bytes. The least recently extended pieces go first.
func (b *Builder) Shrink(bytes int64) (taken []*Piece) {
	for _, p := range slices.SortedFunc(maps.Values(b.pieces), func(x, y *Piece) int {
		return cmp.Or(cmp.Compare(x.batch, y.batch), cmp.Compare(x.index, y.index))
	}) {
		if b.bytes > bytes {
			taken = append(taken, b.take(p))
		}
	}
	slices.SortFunc(taken, func(x, y *Piece) int { return cmp.Compare(x.index, y.index) })
	return taken
}

// Len is the number of the piece's rows.
func (p *Piece) Len() int { return len(p.rows) }

// Bytes is the memory of the piece's values.
func (p *Piece) Bytes() int64 { return p.bytes }

// Encodable reports whether the piece can become a patch, whose row ids must ascend.
func (p *Piece) Encodable() bool { return p.source.Member == nil }

// WorthSharing reports whether the piece should become a patch, and not whole rows. Its segment must be
// neither small nor huge. A patch has a position for each row of the segment. Half of the rows are always enough.
func (p *Piece) WorthSharing() bool {
	// Other replicas may have sorted such rows already, and would have to collect them from a whole run.
	awaitsSorting := len(p.b.reader.Table().SortKey) > 0 && p.source.Order == nil
	wasSorted := !p.b.reader.Table().HasSortKey() && p.b.reader.Table().SortKeyVersion != 0
	if awaitsSorting || wasSorted || !p.Encodable() || p.source.FirstRow < p.b.ShareFrom {
		return false
	}
	m, rows := p.source.Meta, len(p.rows)
	tolerable := rows*sparse >= m.Rows || rows*sparsest >= m.Rows && (p.b.fewHoles || rows >= p.source.LiveRows())
	cheaper := tolerable && rows*p.b.rowCost >= m.Rows*p.b.positionCost
	return (cheaper || 2*rows >= m.Rows) && m.Rows >= batchsize.SharedSegmentRows && m.Derivable() &&
		len(p.b.columns) <= maxColumnsBytes && int64(m.ExpandedBytes())+p.bytes <= maxSegmentBytes && p.fitsDecoded()
}

// fitsDecoded reports whether the new values and the unchanged columns of varying size stay within
// maxSegmentBytes. It weighs the stored columns only beside wide values, because that takes decoding them.
func (p *Piece) fitsDecoded() bool {
	r, m, bytes := p.b.reader, p.source.Meta, p.bytes
	wide := bytes > int64(narrow*len(p.rows)*len(p.values))
	for c, column := range r.Table().Columns {
		stored := m.ColumnIndex(r.Table().ColumnID(c)) >= 0
		if slices.Contains(p.b.changed, c) || columnar.Width(catalog.PhysicalType(column.Type)) > 0 || stored && !wide {
			continue
		}
		v, err := r.DecodeColumn(p.source.ID, m, c)
		if err != nil {
			return false // WholeRows reports it.
		}
		if v.Const {
			bytes += int64(m.Rows) * int64(sizeOf(v, 0))
		}
		for row := 0; !v.Const && row < m.Rows; row++ {
			bytes += int64(sizeOf(v, row))
		}
		if bytes > maxSegmentBytes {
			return false
		}
	}
	return true
}

// places returns for each row of the source the index of its new values, or absent.
func (p *Piece) places() ([]int32, error) {
	places := slices.Repeat([]int32{absent}, p.source.Meta.Rows)
	for i, row := range p.rows {
		if places[row] != absent {
			id, err := p.source.ReadID(p.b.reader, int(row))
			if err != nil {
				return nil, err
			}
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "row %d of table %q is updated twice", id, p.b.narrow.Name)
		}
		places[row] = int32(i)
	}
	return places, nil
}

// Encode returns the piece as a patch: its changed columns and its description. It may run beside the
// Builder.
func (p *Piece) Encode() (*segment.Segment, []byte, error) {
	if !p.Encodable() {
		return nil, nil, errors.New("the rows of a sorted run cannot become a patch")
	}
	rows := p.source.Meta.Rows
	present, inPlace := columnar.NewBitmap(rows), len(p.rows) == rows
	for i := 0; inPlace && i < len(p.rows); i++ {
		inPlace = p.rows[i] == int32(i)
	}
	var places, filled []int32
	if !inPlace {
		var err error
		if places, err = p.places(); err != nil {
			return nil, nil, err
		}
		clear(present)
		for _, row := range p.rows {
			columnar.SetBit(present, int(row))
		}
		if filled = places; slices.ContainsFunc(p.values, func(v *columnar.Builder) bool { return columnar.Width(v.Type()) == 0 }) {
			filled = slices.Clone(places)
		}
		fillHoles(filled)
	}
	columnOf := func(c int, buffers *columnar.Vector) (column, values *columnar.Vector, _ error) {
		switch values = p.values[c].Vector(); {
		case inPlace:
			return values, nil, nil
		case columnar.Width(values.Type) == 0:
			return spread(p.values[c], places, true), nil, nil
		}
		column = columnar.Gather(values, filled, &columnar.Vector{Data: buffers.Data})
		buffers.Data = column.Data
		return column, values, nil
	}
	columns, err := segment.EncodeRepeated(p.b.format, p.b.narrow, rows, columnOf)
	return columns, appendRows(slices.Clip(p.b.columns), p.source, present), err
}

// WholeRows passes the piece's rows to emit in their stored order, with the unchanged columns of their
// old versions. The batches are dense and flat, and emit may keep them.
func (p *Piece) WholeRows(emit func(*columnar.Batch) error) error {
	places, err := p.places()
	if err != nil {
		return err
	}
	var rows, at []int32
	for row, place := range places {
		if place == absent {
			continue
		}
		if n := len(rows); n > 0 && row-int(rows[n-1]) > segment.BlockRows { // The rows between are not decoded.
			if err := p.complete(rows, at, emit); err != nil {
				return err
			}
			rows, at = rows[:0], at[:0]
		}
		rows, at = append(rows, int32(row)), append(at, place)
	}
	return p.complete(rows, at, emit)
}

// complete emits some ascending rows of the source, whose new values are at the given places. It overwrites rows.
func (p *Piece) complete(rows, at []int32, emit func(*columnar.Batch) error) error {
	r, from, to := p.b.reader, int(rows[0]), int(rows[len(rows)-1])+1
	if 2*(to-from) > p.source.Meta.Rows {
		from, to = 0, p.source.Meta.Rows
	}
	for i := range rows {
		rows[i] -= int32(from)
	}
	columns, picks := make([]*columnar.Vector, len(r.Table().Columns)), make([][]int32, len(r.Table().Columns))
	sizes := make([]int, len(rows))
	var unchanged []int
	for c := 0; c < len(columns) && p.source.Meta.Cold != nil; c++ {
		if !slices.Contains(p.b.changed, c) {
			unchanged = append(unchanged, c)
		}
	}
	r.PrefetchRows(p.source.ID, p.source.Meta, unchanged, chunks.Rows{From: from, To: to})
	for c := range columns {
		var err error
		if i := slices.Index(p.b.changed, c); i >= 0 {
			columns[c], picks[c] = p.values[i].Vector(), at
		} else {
			picks[c] = rows
			if to-from < p.source.Meta.Rows {
				columns[c], err = r.ColumnRange(p.source.ID, p.source.Meta, c, from, to)
			} else {
				columns[c], err = r.WholeColumn(p.source.ID, p.source.Meta, c)
			}
		}
		if err != nil {
			return err
		}
		for i, varies := 0, columnar.Width(columns[c].Type) == 0; varies && i < len(rows); i++ {
			sizes[i] += sizeOf(columns[c], int(picks[c][i]))
		}
	}
	for first, end := 0, 0; first < len(rows); first = end {
		for bytes := 0; end < len(rows) && bytes < batchBytes; end++ {
			bytes += sizes[end] + 8*len(columns)
		}
		batch := &columnar.Batch{Len: end - first}
		for c, v := range columns {
			flat, err := columnar.Gather(v, picks[c][first:end], nil).Flatten()
			if err != nil {
				return err
			}
			batch.Cols = append(batch.Cols, flat)
		}
		if err := emit(batch); err != nil {
			return err
		}
	}
	return nil
}
