package chunks

import (
	"sync"
	"sync/atomic"

	"skein/columnar"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
)

// Scan is what the segments of one scan share about one of its columns. It is safe for concurrent use.
type Scan struct {
	Cache *cache.Scan
	Once  bool // adds nothing to the cache
	// LengthsOnly lets strings have any bytes, if they have the right lengths.
	LengthsOnly bool
	// dense says that the scan has needed most blocks of the last chunk that it did not find in the cache.
	dense atomic.Bool
}

// offer is cache.Scan.Load, unless the scan adds nothing.
func (s *Scan) offer(v cache.Candidate, load func() (any, int64, error)) (value any, unkept int64, err error) {
	if s.Once {
		return nil, 0, nil
	}
	return s.Cache.Load(v, load)
}

// Extent is how much of a chunk a scan expects to need.
type Extent uint8

// The extents.
const (
	FewBlocks  Extent = iota // the scan skips most rows
	SomeBlocks               // filters decide
	MostBlocks               // unless the scan ends early
)

// Holder counts the memory that a scan keeps outside the cache. A negative number releases it.
type Holder interface{ Hold(bytes int64) }

// Source is one column of one segment, for the Cursors of one scan. It is safe for concurrent use.
//
// It starts with single blocks. Once the scan turns out to need most of them, it loads the whole chunk if the cache admits
// that. kept.go says in which form.
type Source struct {
	storedChunk
	scan   *Scan
	extent Extent
	holder Holder
	length int // rows
	// isInput says that another column is computed from the values. Package shred expects one dictionary for a chunk, or none.
	isInput bool

	column    atomic.Pointer[encoding.Column] // the whole column, if it is loaded
	kept      atomic.Pointer[keptChunk]       // its stored bytes, if they are loaded
	lengths   atomic.Pointer[encoding.Column] // those of its strings, if they are loaded
	needed    atomic.Int64                    // rows of the blocks that were needed
	verified  atomic.Bool                     // a chunk without a directory has passed its checksum in this scan
	announced atomic.Bool                     // see announce
	cached    bool                            // Open has found the whole column
	measured  bool                            // see measures

	mu        sync.Mutex
	layout    *layout
	err       error   // of finding the layout
	inputs    *inputs // of a computed column; set with the layout
	offered   bool    // the cache was offered the whole column
	readAgain bool    // an earlier scan has left the stored bytes in the cache
	held      int64
	closed    bool
}

// Open prepares a zero Source. It reads nothing from the store.
func (s *Source) Open(r *Reader, id uint64, meta *segment.Meta, col int, scan *Scan, extent Extent, holder Holder) error {
	s.storedChunk, s.scan, s.extent, s.holder = r.chunk(id, meta, col), scan, extent, holder
	if s.at < 0 {
		v, err := r.missing(col, meta.Rows)
		s.cached = err == nil
		if s.cached {
			s.column.Store(encoding.Decoded(v))
		}
		return err
	}
	if s.measures() {
		s.findLengths()
	} else {
		s.findInCache()
	}
	return nil
}

func (s *Source) findInCache() {
	s.length = s.rows()
	if v := s.ifCached(s.valuesKey()); v != nil {
		s.cached = true
		s.column.Store(v.(*encoding.Column))
	}
}

// Close releases the memory that the source counts. A Cursor may still finish its current rows.
func (s *Source) Close() {
	if s.cached {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.holder.Hold(-s.held)
	s.held, s.closed = 0, true
	if s.inputs != nil {
		s.inputs.close()
	}
	if s.extent != FewBlocks && s.length > columnar.BatchRows {
		s.scan.dense.Store(s.neededMost())
	}
}

// hold raises the memory that the locked source counts.
func (s *Source) hold(bytes int64) {
	if bytes > s.held && !s.closed {
		s.holder.Hold(bytes - s.held)
		s.held = bytes
	}
}

// holdBuffer counts a Cursor's buffer, if it is large.
func (s *Source) holdBuffer(bytes int64) {
	if bytes > maxReadAhead {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.hold(bytes)
	}
}

func (s *Source) neededMost() bool { return s.needed.Load()*2 > int64(s.length) }

// dense reports whether the scan will probably need most blocks.
func (s *Source) dense() bool {
	pastFirstBatch := s.extent == MostBlocks && s.needed.Load() > columnar.BatchRows
	return s.extent != FewBlocks && (pastFirstBatch || s.neededMost() || s.scan.dense.Load())
}

// streams reports whether the scan reads too many blocks to cache them decoded.
func (s *Source) streams() bool { return s.dense() && s.scan.Cache.Large() }

// compressed reports whether the stored blocks are much smaller than their values in the cache.
func (s *Source) compressed() bool {
	if s.inputs != nil {
		return s.inputs.plan.Assembles()
	}
	m := s.stored()
	return m.Directory.Expanded/4*3 > m.Chunk.Size && !s.layout.Coded()
}

// Prefetch loads the whole column now if the scan would do so later. The read of a block gets any error again.
func (s *Source) Prefetch() {
	if s.measured {
		_, _ = s.lengthsIfDense()
	} else if !s.cached && s.dense() {
		if _, err := s.blocks(); err == nil {
			_, _ = s.wholeIfDense()
		}
	}
}

// blocks returns the chunk's layout.
func (s *Source) blocks() (*layout, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.layout == nil && s.err == nil {
		s.layout, s.err = s.findLayout()
		// An old chunk is verified whole. A copy of its numbers or codes then costs little more.
		old := s.err == nil && s.layout.Directory == nil && s.inputs == nil
		if old && s.layout.blockRows == columnar.BatchRows && s.extent != FewBlocks {
			s.layout = oneBlock
		}
	}
	return s.layout, s.err
}

// oneBlock is the layout of a chunk that is loaded whole.
var oneBlock = &layout{}

func (s *Source) findLayout() (l *layout, err error) {
	if s.computed() {
		return s.planLayout()
	}
	if m := s.stored(); !s.hasDirectory() && (m.Format.HasBlocks() || m.Chunk.Size <= smallChunk || s.dense()) {
		return oneBlock, nil
	}
	if s.expands() {
		s.findKept()
	}
	if v := s.ifCached(s.key(cache.Directory)); v != nil {
		return v.(*layout), nil
	}
	if k := s.kept.Load(); k != nil {
		l, err = s.parseDirectory(k.readRange)
	} else if s.hasDirectory() {
		l, err = s.readDirectory()
	} else {
		l = new(layout)
		err = s.r.withBytes(s.id, s.meta, s.ref(), s.verifiedFlag(), func(chunk *encoding.Buffer) (err error) {
			l.blockRows, err = encoding.RangeRows(s.length, chunk)
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	if !s.dense() {
		s.offerLayout(l)
	}
	return l, nil
}

// smallChunk is the size up to which a chunk of an old format is not worth decoding in part.
const smallChunk = 4 << 10

func (s *Source) offerLayout(l *layout) {
	v := cache.Candidate{Key: s.key(cache.Directory), Size: l.size()}
	// An error is that of another reader's load.
	if kept, _, _ := s.scan.offer(v, func() (any, int64, error) { return l, v.Size, nil }); kept == nil {
		s.hold(v.Size)
	}
}

// verifiedFlag says how often a chunk without a directory is verified. A read of few blocks cannot pay for that each time.
func (s *Source) verifiedFlag() *atomic.Bool {
	if s.extent == FewBlocks {
		return &s.stored().Verified
	}
	return &s.verified
}

// dropOtherForms evicts what the whole decoded column replaces. The stored bytes of a large scan stay, because its
// decoded columns are the first to be evicted.
func (s *Source) dropOtherForms() {
	all := s.r.store.Cache()
	all.DropBlocks(s.key(0))
	if s.readAgain && !s.scan.Cache.Large() {
		all.Drop(s.key(cache.Stored))
	}
}

// wholeIfDense returns the whole column, or nil if the caller is to read single blocks. It follows a call of blocks.
func (s *Source) wholeIfDense() (*encoding.Column, error) {
	if c := s.column.Load(); c != nil || s.layout.blockRows > 0 && (s.measured || !s.dense()) {
		return c, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.offered {
		return s.column.Load(), nil
	}
	if !s.readAgain && s.expands() {
		err := s.keep()
		s.offered = err == nil
		return nil, err
	}
	load := func() (any, int64, error) { return sized(s.loadWhole()) }
	v, unkept, err := s.scan.offer(cache.Candidate{Key: s.valuesKey(), Size: s.wholeSize(), Decompressed: s.readAgain || s.compressed()}, load)
	switch {
	case err != nil:
	case v != nil && unkept == 0:
		s.dropOtherForms()
	case v == nil && s.readAgain:
		unkept = s.layout.size()
	case v == nil && s.hasDirectory():
		s.offerLayout(s.layout)
	case v == nil && (s.inputs == nil || s.layout == oneBlock):
		v, unkept, err = load()
	}
	if err != nil {
		return nil, err
	}
	c, _ := v.(*encoding.Column)
	s.offered = true
	s.hold(unkept)
	s.column.Store(c)
	return c, nil
}
