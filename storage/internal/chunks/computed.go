package chunks

import (
	"cmp"
	"sync"

	"skein/columnar"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/shred"
)

// This file serves the scans of computed columns. The pages of a shred.Plan take the place of blocks.

// planLayout is findLayout for a computed column. If one piece is that column, the source becomes that of the piece.
func (s *Source) planLayout() (*layout, error) {
	d, err := s.documents()
	if err != nil {
		return nil, err
	}
	if piece, ok := d.plan.Piece(); ok {
		s.piece = d.piece(piece).piece
		if s.piece == nil {
			s.path = nil // The path is the text itself.
		}
		return s.findLayout()
	}
	s.inputs = newInputs(d, s, s.scan.Once)
	s.inputs.closed = s.closed
	few, err := d.fewDistinct()
	if per := d.plan.PageRows(); !few && !d.plan.Constant() && per < s.length {
		return &layout{blockRows: per}, err
	}
	return oneBlock, err
}

// inputs has a Source for each piece that a computed column has needed. It is safe for concurrent use.
type inputs struct {
	*documents
	of   *Source
	scan Scan

	mu      sync.Mutex
	sources map[int]*Source
	closed  bool
}

func newInputs(d *documents, of *Source, once bool) *inputs {
	return &inputs{documents: d, of: of, scan: Scan{Cache: of.scan.Cache, Once: once}, sources: map[int]*Source{}}
}

func (in *inputs) source(piece int) *Source {
	in.mu.Lock()
	defer in.mu.Unlock()
	s := in.sources[piece]
	if s == nil {
		s = &Source{storedChunk: in.piece(piece), scan: &in.scan, extent: in.of.extent, holder: in.of.holder, isInput: true, closed: in.closed}
		s.findInCache()
		in.sources[piece] = s
	}
	in.scan.dense.Store(in.of.dense())
	return s
}

func (in *inputs) close() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.closed = true
	for _, s := range in.sources {
		s.Close()
	}
}

// wholeSize is cachedSize once the layout is known. Only a sample shows how much a search finds.
func (s *Source) wholeSize() int64 {
	if s.inputs == nil {
		return s.cachedSize()
	}
	size, rows := int64(s.inputs.plan.Size()), s.layout.blockRows
	if !s.inputs.plan.Searches() || rows == 0 || s.scan.Once {
		return size
	}
	from := (s.length - rows) / 2 / rows * rows
	page, err := s.inputs.computeFew(from, from+rows)
	if err != nil {
		return size // The read of that page gets the error again.
	}
	entries := int64(rows) // A dictionary holds repeated text once.
	if page.Offsets != nil && !page.Const {
		entries = int64(new(encoding.Encoder).Entries(page))
	}
	return size + int64(len(page.Data))*entries/int64(rows)*int64(s.length)/int64(rows)
}

// loadWhole is load for any column of a scan.
func (s *Source) loadWhole() (*encoding.Column, error) {
	if k := s.kept.Load(); k != nil {
		return s.decodeKept(k)
	}
	if s.inputs == nil {
		return s.load(s.layout)
	}
	// The cache gets the result instead of its pieces. Text may serve further paths.
	in := newInputs(s.inputs.documents, s, s.scan.Once || s.stored().Shredded)
	defer in.close()
	return in.computeWhole(&pieceCursors{inputs: in})
}

// pieceCursors is the shred.Store of one goroutine of a scan.
type pieceCursors struct {
	*inputs
	cursors map[int]*Cursor // by piece
}

// Values returns the rest of a block, which the next pages need too.
func (p *pieceCursors) Values(piece, from, _ int) (*columnar.Vector, error) {
	s, per := p.source(piece), columnar.BatchRows
	if !s.cached {
		l, err := s.blocks()
		if err != nil {
			return nil, err
		}
		per = cmp.Or(l.blockRows, per)
	}
	if p.cursors == nil {
		p.cursors = map[int]*Cursor{}
	}
	if p.cursors[piece] == nil {
		p.cursors[piece] = new(Cursor)
	}
	c := p.cursors[piece]
	v := c.Move(s, from, min((from/per+1)*per, s.length))
	return v, c.Fill(nil)
}

// pageReader computes the pages of one Cursor.
type pageReader struct {
	shred.Reader
	pieces pieceCursors
	few    bool // see fewPages
}

// fewPages is the most pages of a batch that cost less as point reads than the blocks of their pieces do.
const fewPages = 3

// maxKeptCursors bounds the buffers that a pageReader takes along to the next segment.
const maxKeptCursors = 512

// read returns the rows [from, to), which are valid until the next call.
func (r *pageReader) read(s *Source, from, to int) (*columnar.Vector, error) {
	if r.few {
		return s.inputs.computeFew(from, to)
	}
	if r.pieces.inputs != s.inputs {
		r.pieces.inputs = s.inputs
		if len(r.pieces.cursors) > maxKeptCursors {
			r.pieces.cursors = nil
		}
		r.Open(s.inputs.plan, &r.pieces)
	}
	return r.Read(from, to)
}

// page is read for one page, which it offers to the cache.
func (r *pageReader) page(s *Source, page int, key cache.Key) (*encoding.Column, error) {
	from := page * s.layout.blockRows
	v, err := r.read(s, from, min(from+s.layout.blockRows, s.length))
	if err != nil {
		return nil, err
	}
	if v.Dict == nil && !s.streams() { // Each page would count the whole dictionary.
		candidate := cache.Candidate{Key: key, Size: entryBytes + cache.VectorSize(v), Decompressed: true}
		_, _, err = s.scan.offer(candidate, func() (any, int64, error) {
			r.Detach()
			return encoding.Decoded(encoding.Trimmed(v)), candidate.Size, nil
		})
	}
	return encoding.Decoded(v), err
}

// computeBatch points the window at all rows, without dividing them into pages.
func (c *Cursor) computeBatch() error {
	s, m := c.source, c.miss
	v, err := m.reader.pages.read(s, m.from, m.to)
	if err == nil {
		s.holdBuffer(cache.VectorSize(v))
		c.window.Move(encoding.Decoded(v), 0, v.Len)
	}
	return err
}

// preparePages is called before a batch of a computed column, which needs some rows.
func (r *blockReader) preparePages(s *Source, needed int) {
	if r.pages == nil {
		r.pages = new(pageReader)
	}
	fewRows := needed <= fewPages*s.layout.blockRows && needed <= columnar.BatchRows/8
	r.pages.few = fewRows && s.inputs.plan.Assembles() && !s.scan.Once
}
