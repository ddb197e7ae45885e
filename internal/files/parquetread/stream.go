package parquetread

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"skein/columnar"
	"skein/internal/files/source"
	"skein/internal/files/variant"
	"skein/sqlstate"
)

const (
	// batchBytes is the size at which a batch ends. Each leaf gets a share of it, which is
	// at least minColumnBytes. See shareBytes.
	batchBytes     = 8 << 20
	minColumnBytes = 16 << 10
	// maxVariantBytes bounds the JSON of the variants in a batch of several rows. It can be far larger than the stored
	// values, which share keys and dictionaries.
	maxVariantBytes = 4 * batchBytes
	// parallelBatchRows makes a batch large enough to amortize waking goroutines.
	parallelBatchRows = 4 * columnar.BatchRows
)

// Read returns the rows of the given row groups in that order, with the given columns
// in their physical types. Nil stands for no groups or no columns. Up to parallelism
// goroutines, including the caller of Next, decode the columns of a batch.
func (f *File) Read(ctx context.Context, groups, columns []int, parallelism int) (source.Batches, error) {
	s := &stream{ctx: ctx, file: f, groups: groups, parallelism: parallelism, maxRows: columnar.BatchRows}
	if parallelism > 1 {
		s.maxRows = parallelBatchRows
	}
	for _, g := range groups {
		if g < 0 || g >= len(f.groups) {
			return nil, sqlstate.New(sqlstate.InternalError, "%s has no row group %d", f.source.Name(), g)
		}
	}
	for _, c := range columns {
		if c < 0 || c >= len(f.columns) {
			return nil, sqlstate.New(sqlstate.InternalError, "%s has no column %d", f.source.Name(), c)
		}
		n := f.columns[c]
		s.assemblers = append(s.assemblers, newAssembler(n))
		for _, l := range f.leaves[n.first:n.end] {
			s.columns = append(s.columns, &column{leaf: l})
		}
	}
	s.taken, s.errs = make([]entries, len(s.columns)), make([]error, len(s.columns))
	s.rest, s.rowLimit = make([]entries, len(s.columns)), s.maxRows
	s.takeBuffers()
	s.prefetcher = newPrefetcher(ctx, f, columns)
	return s, nil
}

type stream struct {
	ctx         context.Context
	file        *File
	groups      []int // not yet started
	parallelism int
	maxRows     int
	assemblers  []*assembler // one for each column of the result
	columns     []*column    // their leaves, in order
	prefetcher  *prefetcher

	group int
	// left counts the rows of the group that Next has not returned. The columns decode
	// the first target of them, so that they run out of rows together.
	left   int64
	target int
	// rowLimit is less than maxRows while large variants need smaller batches.
	rowLimit int

	fetched []byte
	taken   []entries
	rest    []entries // what is ready after taken
	errs    []error
	batch   columnar.Batch
	err     error
}

func (s *stream) Next() (*columnar.Batch, error) {
	if s.err == nil {
		s.err = s.ctx.Err()
	}
	for s.err == nil && s.left == 0 {
		if len(s.groups) == 0 {
			return nil, nil
		}
		s.err = s.startGroup()
	}
	if s.err == nil {
		s.err = s.readBatch()
	}
	if s.err != nil {
		return nil, s.err
	}
	return &s.batch, nil
}

// Close ends the prefetches, and releases the buffers.
func (s *stream) Close() error {
	s.prefetcher.stop()
	s.leaveBuffers()
	*s = stream{ctx: s.ctx}
	return nil
}

func (s *stream) startGroup() (err error) {
	s.prefetcher.advance(s.groups)
	s.group, s.groups = s.groups[0], s.groups[1:]
	g := &s.file.groups[s.group]
	s.left = g.rows
	if g.rows == 0 {
		return nil
	}
	chunks := make([]*pages, len(s.columns))
	for i, c := range s.columns {
		if err := c.start(s.file, &g.chunks[c.leaf.first], g.rows); err != nil {
			return s.failure(c, err)
		}
		chunks[i] = &c.pages
	}
	s.shareBytes(g.chunks)
	s.fetched, err = fetchChunks(s.ctx, s.file.source, chunks, s.fetched)
	return s.file.failure("", err)
}

// shareBytes sets how much each leaf of a row group decodes at a time. A batch ends where its first leaf does, so with
// equal shares a few long texts among many numbers would make short batches. A leaf may therefore also take its part of
// half of batchBytes, by the size of its chunk.
func (s *stream) shareBytes(chunks []chunk) {
	size := func(c *column) float64 { return float64(max(chunks[c.leaf.first].uncompressed, 1)) }
	total := 0.0
	for _, c := range s.columns {
		total += size(c)
	}
	for _, c := range s.columns {
		c.maxBytes = max(minColumnBytes, batchBytes/len(s.columns), int(size(c)/total*batchBytes/2))
	}
}

func (s *stream) readBatch() error {
	if s.target == 0 {
		s.target = int(min(s.left, int64(s.maxRows)))
	}
	if err := s.fillColumns(); err != nil {
		return err
	}
	rows := min(s.target, s.rowLimit)
	for _, c := range s.columns {
		rows = min(rows, c.ready.rows)
	}
	for {
		failed, err := s.assemble(rows)
		if err == nil {
			break
		}
		if err != variant.ErrTooLarge {
			return s.failure(failed, err)
		}
		if rows == 1 {
			return s.failure(failed, errValueSize)
		}
		rows /= 2
		s.rowLimit = rows
	}
	s.left, s.target = s.left-int64(rows), s.target-rows
	for i, c := range s.columns {
		c.ready = s.rest[i]
		if s.left == 0 && !c.exhausted() {
			return s.failure(c, errRowCount)
		}
	}
	return nil
}

// assemble builds a batch of the first rows that are ready, without removing them. With an error, it returns the first
// leaf of the column that has failed.
func (s *stream) assemble(rows int) (*column, error) {
	for i, c := range s.columns {
		s.taken[i], s.rest[i] = c.split(rows)
	}
	limit := maxVariantBytes
	if rows == 1 {
		limit = maxRowBytes
	}
	s.batch = columnar.Batch{Len: rows, Cols: s.batch.Cols[:0]}
	first, room := 0, limit
	for _, a := range s.assemblers {
		end := first + a.node.end - a.node.first
		v, err := a.build(s.taken[first:end], &room)
		if err == nil && v.Len != rows {
			err = errLevels
		}
		if err != nil {
			return s.columns[first], err
		}
		s.batch.Cols, first = append(s.batch.Cols, v), end
	}
	if variantBytes := limit - room; variantBytes < batchBytes {
		s.rowLimit = min(2*s.rowLimit, s.maxRows)
	}
	return nil, nil
}

// fillColumns decodes rows for each column that has none ready.
func (s *stream) fillColumns() error {
	var next atomic.Int64
	work := func() {
		for i := int(next.Add(1)) - 1; i < len(s.columns); i = int(next.Add(1)) - 1 {
			if c := s.columns[i]; c.ready.rows == 0 {
				s.errs[i] = s.failure(c, guarded(func() error {
					return c.fill(s.ctx, s.target, c.maxBytes)
				}))
			}
		}
	}
	var helpers sync.WaitGroup
	for range min(s.parallelism, len(s.columns)) - 1 {
		helpers.Go(work)
	}
	work()
	helpers.Wait()
	return cmp.Or(s.errs...)
}

func (s *stream) failure(c *column, err error) error {
	if err == nil {
		return nil
	}
	return s.file.failure(fmt.Sprintf(", row group %d, column %q", s.group, c.leaf.path), err)
}
