package parquetread

import (
	"sync"

	"skein/columnar"
)

// buffers is the memory of a closed stream that no batch refers to. A scan opens many short
// streams, and each would otherwise allocate and clear its buffers again.
type buffers struct {
	fetched []byte
	columns []columnBuffers
}

type columnBuffers struct{ stored, plain, scratch, dictionary []byte }

// maxSpareBytes bounds the buffers that one stream leaves to the next.
const maxSpareBytes = 2 * readAhead

var spareBuffers sync.Pool

// takeBuffers reuses the pooled buffers of a closed stream, if there are any.
func (s *stream) takeBuffers() {
	spare, ok := spareBuffers.Get().(*buffers)
	if !ok {
		return
	}
	s.fetched = spare.fetched
	for i, b := range spare.columns[:min(len(spare.columns), len(s.columns))] {
		c := s.columns[i]
		c.pages.stored, c.pages.plain, c.scratch.Data = b.stored, b.plain, b.scratch
		c.dictionary.entries = &columnar.Vector{Data: b.dictionary}
	}
}

// leaveBuffers returns the stream's buffers to the pool.
func (s *stream) leaveBuffers() {
	spare, size := &buffers{fetched: s.fetched}, cap(s.fetched)
	for _, c := range s.columns {
		b := columnBuffers{stored: c.pages.stored, plain: c.pages.plain, scratch: c.scratch.Data}
		if d := &c.dictionary; d.entries != nil && !d.keep { // Batches refer to kept entries.
			b.dictionary = d.entries.Data
		}
		spare.columns = append(spare.columns, b)
		size += cap(b.stored) + cap(b.plain) + cap(b.scratch) + cap(b.dictionary)
	}
	if size > 0 && size <= maxSpareBytes {
		spareBuffers.Put(spare)
	}
}
