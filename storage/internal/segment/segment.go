package segment

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/alloc"
	"skein/internal/base/wire"
	"skein/internal/types/coltype"
	"skein/sqlstate"
	"skein/storage/internal/encoding"
	"skein/storage/internal/shred"
)

const (
	// MaxRows is the maximum number of rows in a segment.
	MaxRows = encoding.MaxRows
	// MaxPartBytes is the most bytes of one part of a segment, and so about
	// the largest command.
	MaxPartBytes = 2 << 20

	segmentMagic = 0x47534b53 // "SKSG"
	// firstSegmentVersion had no column ids, block zones or sketches.
	firstSegmentVersion = 1
	// secondSegmentVersion had no null counts of blocks.
	secondSegmentVersion = 2
	// thirdSegmentVersion had no frequent values.
	thirdSegmentVersion = 3
	// fourthSegmentVersion had no shared parts and no decimal encoding of doubles.
	fourthSegmentVersion = 4
	// fifthSegmentVersion has no numerics, directories of blocks or sections. It is written while release 0.5 may have to read it.
	fifthSegmentVersion = 5
	// sixthSegmentVersion has no strings with shared prefixes. It is written while release 0.6 may have to read it.
	sixthSegmentVersion = 6
	segmentVersion      = 7
	segmentHead         = 4 + 1 + 4 // magic, version, length of the metadata
	segmentSum          = 8         // checksum of head and metadata
)

// Segment is an encoded, immutable run of rows. It is cut into parts of at
// most MaxPartBytes, which are replicated and stored verbatim; the first holds
// the metadata, and a column chunk lies within one part unless it is larger
// than that, in which case it runs on at the start of the following ones.
type Segment struct {
	meta  *Meta
	parts [][]byte
}

// Rows is how many rows the segment holds.
func (s *Segment) Rows() int { return s.meta.Rows }

// InMemory returns metadata with which the segment can be read without being stored.
func (s *Segment) InMemory() (*Meta, error) {
	meta, err := DecodeMeta(s.parts[0])
	if err == nil {
		meta.Memory = s.parts
	}
	return meta, err
}

// Parts are the bytes to replicate, in order; they belong to the segment.
func (s *Segment) Parts() [][]byte { return s.parts }

// Bytes is the encoded size.
func (s *Segment) Bytes() int {
	n := 0
	for _, p := range s.parts {
		n += len(p)
	}
	return n
}

// ChunkRef locates a chunk in the parts of a segment.
type ChunkRef struct {
	Part     uint16 // the part in which the chunk starts
	Offset   uint32 // within that part; in part 0, counted from the end of the metadata
	Size     uint32 // in bytes
	Checksum uint32 // low half of the chunk's xxHash64
}

// ZoneMap holds the minimum and maximum of a column as encoded keys
// (catalog.AppendKey). An empty bound is unknown. The bounds of long strings are
// truncated.
type ZoneMap struct {
	bounds             []byte // the minimum, and then the maximum
	minBytes           uint32
	minExact, maxExact bool
	integerBytes       uint8 // see integerBytesOf
}

// ColumnMeta describes one column of a segment. Its size decides the memory of a large store.
type ColumnMeta struct {
	ID        int                   // catalog.Table.ColumnID
	Numeric   bool                  // the chunk's type has a numeric; see StoredType
	Format    encoding.Format       // in which the chunk was written
	Shredded  bool                  // the chunk is one of package shred, and Directory refers to its header
	Verified  atomic.Bool           // set once the chunk has passed its checksum
	Nulls     int                   // number of NULLs
	Zone      ZoneMap               // bounds of the other values
	perBlock  *blockStatistics      // nil in a summary
	Chunk     ChunkRef              // location of the values
	Directory encoding.DirectoryRef // zero for a chunk of one block
}

// KeyMeta describes the primary key index of a segment.
type KeyMeta struct {
	Sorted    bool        // rows are in strictly ascending key order
	Min, Max  []byte      // smallest and largest encoded key
	Duplicate []byte      // smallest key that two rows share; empty for none
	Chunk     ChunkRef    // location of the index
	Verified  atomic.Bool // set once the chunk has passed its checksum
	// bloom is the Bloom filter of a small segment, once a lookup has read it. See KeepBloom.
	bloom atomic.Pointer[[]byte]
}

// Meta is the decoded metadata of a segment, or its summary.
type Meta struct {
	Rows     int          // number of rows, deleted ones included
	Columns  []ColumnMeta // in the table's order at the time of encoding
	Key      *KeyMeta     // nil for tables without a primary key
	Sketches ChunkRef     // location of the sketches of all columns; zero for none
	Sections []Section    // additions of later releases
	Cold     *Cold        // nil unless some chunks are in the bucket
	// frequent says that the sketches come with frequent values.
	frequent    bool
	unchecked   bool         // the chunks get no checksums, because the segment stays in memory
	partial     bool         // see Partial
	Parts       int          // number of parts, the shared ones included
	Shared      []SharedPart // the last parts of a derived segment; nil for others
	HeaderBytes int          // size of part 0 up to the first chunk
	ChunkBytes  int          // total size of the chunks
	// DecodedBytes is the in-memory size of all columns. It is 0 until compaction has
	// read them.
	DecodedBytes atomic.Int64
	Garbage      Garbage // guarded by the tablet's compaction lock
	Saved        bool    // the summary has a record of its own; guarded like Garbage
	// Memory has the parts of a segment that is not stored, and is nil for others. Its chunks may lack checksums.
	Memory [][]byte
}

// Garbage estimates the encoded size of a segment's deleted rows in its large
// variable-width columns. A few rows may hold most of the bytes, so the row count
// alone does not show whether a rewrite pays.
type Garbage struct {
	Rows        int     // number of deleted rows at the time of the estimate
	Bytes       float64 // size of those rows
	MaxRowBytes float64 // upper bound on the size of any row
}

// MetaOf returns the summary of a segment. It is not a method because Segment is
// public and Meta is not.
func MetaOf(s *Segment) *Meta { return s.meta }

// Encode encodes the selected rows of the batches, in order, into one
// segment of the newest format. Batches hold the table's columns in table order with physical
// types. It is safe for concurrent use and keeps nothing of the batches.
//
// Errors are *sqlstate.Error for data the table cannot hold (a null in a key
// column); a key that occurs twice is no error here, the commit reports it.
func Encode(table *catalog.Table, batches []*columnar.Batch) (*Segment, error) {
	return EncodeYielding(encoding.Prefixed, table, batches, func() {})
}

// EncodeYielding is Encode in a chosen format, and calls yield between its steps.
func EncodeYielding(format encoding.Format, table *catalog.Table, batches []*columnar.Batch, yield func()) (*Segment, error) {
	// A kept dictionary may change the bytes. A resent write joins the parts from workers of two releases, so the formats
	// that both of them write keep none.
	mostEntries := 0
	if format == encoding.Prefixed {
		mostEntries = encoding.MostEntries(countRows(batches))
	}
	return encodeBatches(format, encoding.Thorough, table, batches, mostEntries, yield)
}

// EncodeColumns is Encode for rows that need not be in memory at once. It asks for one flat column after
// another, which may use the Data and Offsets of buffers.
func EncodeColumns(format encoding.Format, table *catalog.Table, rows int,
	column func(c int, buffers *columnar.Vector) (*columnar.Vector, error)) (*Segment, error) {
	return EncodeRepeated(format, table, rows, func(c int, buffers *columnar.Vector) (flat, _ *columnar.Vector, err error) {
		flat, err = column(c, buffers)
		return flat, nil, err
	})
}

// EncodeRepeated is EncodeColumns for columns that may repeat the values of a shorter flat vector.
// If column returns that vector too, the sketch is made of it.
func EncodeRepeated(format encoding.Format, table *catalog.Table, rows int,
	column func(c int, buffers *columnar.Vector) (flat, values *columnar.Vector, err error)) (*Segment, error) {
	return encodeSegment(format, encoding.Thorough, table, rows, func() {}, column)
}

// encodeSegment is EncodeRepeated that calls yield between its steps.
func encodeSegment(format encoding.Format, effort encoding.Effort, table *catalog.Table, rows int, yield func(),
	column func(c int, buffers *columnar.Vector) (flat, values *columnar.Vector, err error)) (*Segment, error) {
	if rows == 0 || rows > MaxRows {
		return nil, fmt.Errorf("encoding a segment of %d rows: the bounds are 1 and %d", rows, MaxRows)
	}
	meta := &Meta{Rows: rows, Columns: make([]ColumnMeta, len(table.Columns)), frequent: true, unchecked: effort == encoding.Plain}
	// All chunks share one buffer: they are copied into parts when their sizes
	// are known.
	s := scratches.Get().(*scratch)
	s.encoder.Format, s.encoder.Effort = format, effort
	arena := s.arena[:0]
	if expected := rows*len(table.Columns)*3 + 4096; cap(arena) < expected/2 {
		arena = alloc.Uncleared[byte](expected)[:0]
	}
	defer func() { s.release(arena) }()
	ends := make([]int, 0, len(table.Columns)+2)
	var sketches []byte
	frequent := newSampler(rows)
	keyCols := make([]*columnar.Vector, len(table.PrimaryKey))
	for c := range table.Columns {
		buffers, isKey := &s.column, slices.Contains(table.PrimaryKey, c)
		if isKey {
			buffers = new(columnar.Vector) // The key index needs all key columns at once.
		}
		flat, values, err := column(c, buffers)
		if err != nil {
			return nil, err
		}
		var v *columnar.Vector
		meta.Columns[c].Format = format
		if m := &meta.Columns[c]; !isKey && shred.Suits(&s.encoder, flat) {
			v, m.Shredded = flat, true
			arena, m.Directory, err = shred.Encode(arena, format, flat, pathBounds, yield)
		} else {
			arena, v, m.Directory, err = s.encoder.EncodeChunk(arena, flat)
		}
		if err != nil {
			return nil, fmt.Errorf("encoding column %q: %w", table.Columns[c].Name, err)
		}
		ends = append(ends, len(arena))
		meta.Columns[c].Nulls = v.NullCount()
		meta.Columns[c].ID, meta.Columns[c].Numeric = table.ColumnID(c), coltype.HasNumeric(v.Type)
		yield()
		meta.Columns[c].setZones(v, format.HasBlocks() && needsKeyZones(table, c))
		yield()
		if rows >= MinSketchRows {
			sketches = appendSketch(sketches, v, cmp.Or(values, v), frequent)
		}
		for k, ord := range table.PrimaryKey {
			if ord == c {
				keyCols[k] = flat
			}
		}
	}
	if len(keyCols) > 0 {
		if err := checkKeyColumns(table, keyCols); err != nil {
			return nil, err
		}
		meta.Key, arena = buildKeyIndex(arena, catalog.EncodeKeys(keyCols, rows), yield)
		ends = append(ends, len(arena))
	}
	yield()
	arena = append(arena, sketches...)
	ends = append(ends, len(arena))
	return layOut(meta, arena, ends), nil
}

// scratch is the memory that Encode reuses.
type scratch struct {
	arena   []byte
	column  columnar.Vector
	encoder encoding.Encoder
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// release keeps the memory for another segment, unless it is unusually large.
func (s *scratch) release(arena []byte) {
	const maxKept = 64 << 20
	s.arena = arena
	if cap(arena)+cap(s.column.Data) <= maxKept {
		scratches.Put(s)
	}
}

// gatherColumn returns one flat vector of the selected rows of all batches. The vector
// may use the Data and Offsets of buffers.
func gatherColumn(table *catalog.Table, batches []*columnar.Batch, c, rows int, buffers *columnar.Vector) (*columnar.Vector, error) {
	if err := checkColumn(table, batches, c); err != nil {
		return nil, err
	}
	if len(batches) == 1 && batches[0].Sel == nil {
		return batches[0].Cols[c].Flatten()
	}
	return gatherVectors(catalog.PhysicalType(table.Columns[c].Type), batches, c, rows, buffers)
}

// checkColumn returns an error unless all batches have a column of the table, in its physical type.
func checkColumn(table *catalog.Table, batches []*columnar.Batch, c int) error {
	want := catalog.PhysicalType(table.Columns[c].Type)
	for _, b := range batches {
		if len(b.Cols) != len(table.Columns) {
			return fmt.Errorf("encoding table %s: batch of %d columns, the table has %d",
				table.QualifiedName(), len(b.Cols), len(table.Columns))
		}
		if got := b.Cols[c].Type; !arrow.TypeEqual(got, want) {
			return sqlstate.New(sqlstate.DatatypeMismatch, "column %q is of type %s but the batch has %s",
				table.Columns[c].Name, want, got)
		}
	}
	return nil
}

func checkKeyColumns(table *catalog.Table, keyCols []*columnar.Vector) error {
	for k, v := range keyCols {
		col := table.Columns[table.PrimaryKey[k]]
		if v.NullCount() > 0 {
			return sqlstate.New(sqlstate.NotNullViolation,
				"null value in column %q of relation %q violates not-null constraint", col.Name, table.Name).
				About(sqlstate.Object{Table: table.Name, Column: col.Name})
		}
		if v.Valid != nil {
			c := *v // the vector may be the caller's
			c.Valid = nil
			keyCols[k] = &c
		}
		if !catalog.KeyableType(v.Type) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "column %q of type %s cannot be part of a primary key",
				col.Name, catalog.TypeName(col.Type))
		}
	}
	return nil
}

// layOut assigns chunks to parts and puts the metadata in front.
// Chunk i is the bytes of arena up to ends[i].
func layOut(meta *Meta, arena []byte, ends []int) *Segment {
	chunks := make([][]byte, len(ends))
	start := 0
	for i, end := range ends {
		chunks[i], start = arena[start:end], end
	}
	return seal(meta, place(meta, meta.refs(), chunks))
}

// place copies chunks into parts, leaves room for the metadata, and sets the chunks' references.
func place(meta *Meta, refs []*ChunkRef, chunks [][]byte) [][]byte {
	for i, c := range chunks {
		refs[i].Size = uint32(len(c))
		if !meta.unchecked {
			refs[i].Checksum = uint32(xxhash.Sum64(c))
		}
		meta.ChunkBytes += len(c)
	}
	// Positions are of fixed width, so the metadata's size is known before them.
	meta.HeaderBytes = segmentHead + len(meta.append(nil)) + segmentSum
	parts := [][]byte{alloc.Uncleared[byte](meta.HeaderBytes + meta.ChunkBytes)[:meta.HeaderBytes]}
	startPart := func() { // in the rest of the last one's memory
		last := parts[len(parts)-1]
		parts = append(parts[:len(parts)-1], slices.Clip(last), last[len(last):])
	}
	for i, c := range chunks {
		last := len(parts) - 1
		if len(parts[last])+len(c) > MaxPartBytes && len(c) <= MaxPartBytes && len(parts[last]) > meta.HeaderBytes {
			startPart()
			last++
		}
		refs[i].Part = uint16(last)
		refs[i].Offset = uint32(len(parts[last]))
		if last == 0 {
			refs[i].Offset -= uint32(meta.HeaderBytes)
		}
		for len(c) > 0 {
			last = len(parts) - 1
			n := min(len(c), max(MaxPartBytes-len(parts[last]), 0))
			if n == 0 {
				startPart()
				continue
			}
			parts[last] = append(parts[last], c[:n]...)
			c = c[n:]
		}
	}
	return parts
}

// seal writes the metadata into the first of a segment's own parts.
func seal(meta *Meta, parts [][]byte) *Segment {
	meta.Parts = len(parts) + len(meta.Shared)
	head := append(binary.LittleEndian.AppendUint32(nil, segmentMagic), meta.version())
	body := meta.append(nil)
	head = binary.LittleEndian.AppendUint32(head, uint32(len(body)))
	head = append(head, body...)
	head = binary.LittleEndian.AppendUint64(head, xxhash.Sum64(head))
	copy(parts[0], head)
	meta.summarize()
	return &Segment{meta: meta, parts: parts}
}

// version returns the lowest format that holds the segment.
func (m *Meta) version() byte {
	version := byte(fifthSegmentVersion)
	if m.Cold != nil {
		version = sixthSegmentVersion
	}
	for i := range m.Columns {
		switch c := &m.Columns[i]; {
		case c.Format == encoding.Prefixed:
			return segmentVersion
		case c.Numeric || c.Format == encoding.Blocked:
			version = sixthSegmentVersion
		}
	}
	return version
}

// HasChunksBefore reports whether a column was written in an older format than the given one.
func (m *Meta) HasChunksBefore(format encoding.Format) bool {
	for i := range m.Columns {
		if m.Columns[i].Format.Precedes(format) {
			return true
		}
	}
	return false
}

// refs lists the chunk references in chunk order: columns, then the key index,
// then the sections, then the sketches.
func (m *Meta) refs() []*ChunkRef {
	refs := make([]*ChunkRef, 0, len(m.Columns)+2)
	for i := range m.Columns {
		refs = append(refs, &m.Columns[i].Chunk)
	}
	if m.Key != nil {
		refs = append(refs, &m.Key.Chunk)
	}
	for _, s := range m.Sections {
		for i := range s.Chunks {
			refs = append(refs, &s.Chunks[i])
		}
	}
	return append(refs, &m.Sketches)
}

const (
	zoneMinExact  = 1 << 0
	zoneMaxExact  = 1 << 1
	numericChunk  = 1 << 2
	blockedChunk  = 1 << 3 // see encoding.Blocked
	hasDirectory  = 1 << 4
	shreddedChunk = 1 << 5
	prefixedChunk = 1 << 6 // see encoding.Prefixed
)

// append appends the metadata record.
func (m *Meta) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(m.Rows))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(m.Parts))
	dst = appendShared(dst, m.Shared)
	dst = binary.AppendUvarint(dst, uint64(len(m.Columns)))
	for i := range m.Columns {
		c := &m.Columns[i]
		dst = binary.AppendUvarint(dst, uint64(c.ID))
		dst = binary.AppendUvarint(dst, uint64(c.Nulls))
		var flags byte
		if c.Zone.minExact {
			flags |= zoneMinExact
		}
		if c.Zone.maxExact {
			flags |= zoneMaxExact
		}
		if c.Numeric {
			flags |= numericChunk
		}
		if c.Format.HasBlocks() {
			flags |= blockedChunk
		}
		if c.Format == encoding.Prefixed {
			flags |= prefixedChunk
		}
		if c.Shredded {
			flags |= shreddedChunk
		}
		if c.Directory.Size > 0 {
			flags |= hasDirectory
		}
		if c.keyZones() != nil {
			flags |= hasKeyZones
		}
		dst = append(dst, flags)
		dst = wire.AppendBytes(wire.AppendBytes(dst, c.Zone.min()), c.Zone.max())
		dst = appendBlockZones(dst, c.blocks())
		dst = c.appendKeyZones(appendBlockNulls(dst, c.blockNulls()))
		if dst = c.Chunk.append(dst); flags&hasDirectory != 0 {
			dst = appendDirectoryRef(dst, c.Directory)
		}
	}
	return m.appendSections(m.appendKey(m.Sketches.append(dst)))
}

func (m *Meta) appendKey(dst []byte) []byte {
	if m.Key == nil {
		return append(dst, 0)
	}
	flags := byte(1)
	if m.Key.Sorted {
		flags |= 2
	}
	dst = append(dst, flags)
	dst = wire.AppendBytes(wire.AppendBytes(wire.AppendBytes(dst, m.Key.Min), m.Key.Max), m.Key.Duplicate)
	return m.Key.Chunk.append(dst)
}

func (c ChunkRef) append(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, c.Part)
	dst = binary.LittleEndian.AppendUint32(dst, c.Offset)
	dst = binary.LittleEndian.AppendUint32(dst, c.Size)
	return binary.LittleEndian.AppendUint32(dst, c.Checksum)
}

// DecodeMeta decodes the metadata at the start of a segment's first part. The result
// does not alias part.
func DecodeMeta(part []byte) (*Meta, error) {
	if len(part) < segmentHead+segmentSum || binary.LittleEndian.Uint32(part) != segmentMagic {
		return nil, fmt.Errorf("not a segment")
	}
	size := uint64(binary.LittleEndian.Uint32(part[5:]))
	if size > uint64(len(part)-segmentHead-segmentSum) {
		return nil, wire.ErrShort
	}
	end := segmentHead + int(size)
	if xxhash.Sum64(part[:end]) != binary.LittleEndian.Uint64(part[end:]) {
		return nil, fmt.Errorf("segment metadata fails its checksum")
	}
	if part[4] < firstSegmentVersion || part[4] > segmentVersion {
		return nil, fmt.Errorf("%w: segment version %d, this release reads up to %d", wire.ErrVersion, part[4], segmentVersion)
	}
	m := &Meta{HeaderBytes: end + segmentSum}
	r := wire.NewReader(append([]byte(nil), part[segmentHead:end]...))
	if err := m.decode(r, part[4]); err != nil {
		return nil, err
	}
	return m, nil
}

// decode reads and checks a metadata record, which ends with r.
func (m *Meta) decode(r *wire.Reader, version byte) error {
	if m.read(r, version); version > fifthSegmentVersion {
		if err := m.readSections(r); err != nil {
			return err
		}
	}
	if err := r.Done(); err != nil {
		return fmt.Errorf("segment metadata: %w", err)
	}
	if m.Rows == 0 || m.Parts == 0 {
		return fmt.Errorf("segment of %d rows in %d parts", m.Rows, m.Parts)
	}
	for _, c := range m.refs() {
		m.ChunkBytes += int(c.Size)
	}
	return m.readCold()
}

func (m *Meta) read(r *wire.Reader, version byte) {
	const leastColumn = 4 + 14 // at least, bytes of a column's record
	m.Rows = r.Count(MaxRows)
	m.Parts = int(r.Uint32())
	if version > fourthSegmentVersion {
		m.Shared = readShared(r, m.Parts)
	}
	m.Columns = make([]ColumnMeta, r.Count(uint64(r.Len()/leastColumn)))
	for i := range m.Columns {
		c := &m.Columns[i]
		c.ID = i + 1
		if version > firstSegmentVersion {
			c.ID = r.Count(math.MaxInt32)
		}
		c.Nulls = r.Count(uint64(m.Rows))
		flags := r.Byte()
		c.Numeric, c.Shredded = flags&numericChunk != 0, flags&shreddedChunk != 0
		c.Zone = zoneBetween(r.Bytes(), r.Bytes(), flags&zoneMinExact != 0, flags&zoneMaxExact != 0)
		if version > firstSegmentVersion {
			c.perBlock = readBlockStatistics(r, m.Rows, version)
		}
		if flags&hasKeyZones != 0 {
			c.readKeyZones(r)
		}
		c.Chunk = readChunkRef(r)
		if flags&hasDirectory != 0 {
			c.Directory = readDirectoryRef(r, c.Chunk)
		}
		if flags&blockedChunk == 0 {
			c.Format = encoding.Unblocked
		} else if flags&prefixedChunk != 0 {
			c.Format = encoding.Prefixed
		}
	}
	if version > firstSegmentVersion {
		m.Sketches = readChunkRef(r)
	}
	m.frequent = version > thirdSegmentVersion
	flags := r.Byte()
	if flags == 0 {
		return
	}
	m.Key = &KeyMeta{Sorted: flags&2 != 0, Min: r.Bytes(), Max: r.Bytes(), Duplicate: r.Bytes()}
	m.Key.Chunk = readChunkRef(r)
}

func readChunkRef(r *wire.Reader) ChunkRef {
	var c ChunkRef
	if b := r.Take(2); b != nil {
		c.Part = binary.LittleEndian.Uint16(b)
	}
	c.Offset, c.Size, c.Checksum = r.Uint32(), r.Uint32(), r.Uint32()
	return c
}

func appendDirectoryRef(dst []byte, d encoding.DirectoryRef) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(d.Size)), uint64(d.Expanded))
	return binary.LittleEndian.AppendUint32(dst, d.Checksum)
}

func readDirectoryRef(r *wire.Reader, of ChunkRef) encoding.DirectoryRef {
	return encoding.DirectoryRef{Size: uint32(r.Count(uint64(of.Size))), Expanded: uint32(r.Count(math.MaxInt32)), Checksum: r.Uint32()}
}

// CheckTable returns an error if the segment cannot belong to any version of the
// table. It accepts other versions because replicas learn of a schema change at
// different log entries.
func (m *Meta) CheckTable(table *catalog.Table) error {
	fits := (m.Key != nil) == (len(table.PrimaryKey) > 0)
	for _, c := range table.PrimaryKey {
		fits = fits && m.ColumnIndex(table.ColumnID(c)) >= 0
	}
	if !fits {
		return fmt.Errorf("a segment of %d columns does not fit table %s", len(m.Columns), table.QualifiedName())
	}
	return nil
}

// ColumnIndex returns the index in Columns of the column with an id, or -1.
func (m *Meta) ColumnIndex(id int) int {
	if id > 0 && id <= len(m.Columns) && m.Columns[id-1].ID == id {
		return id - 1
	}
	for i := range m.Columns {
		if m.Columns[i].ID == id {
			return i
		}
	}
	return -1
}

// SameColumns reports whether two segments have the same columns in the same order.
func (m *Meta) SameColumns(o *Meta) bool {
	if len(m.Columns) != len(o.Columns) {
		return false
	}
	for i := range m.Columns {
		if m.Columns[i].ID != o.Columns[i].ID {
			return false
		}
	}
	return true
}
