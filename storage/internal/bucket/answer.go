package bucket

import (
	"sync"
	"sync/atomic"

	"skein/internal/base/alloc"
)

const largestAnswer = requestPages * pageBytes

// largeAnswers has the free buffers of large requests. New memory costs a page fault for each page, which is more than the
// copy from the socket.
var largeAnswers = sync.Pool{New: func() any { return (*[largestAnswer]byte)(alloc.Uncleared[byte](largestAnswer)) }}

// answerBuffer is the memory for the answer of one request. It is reused once the disk cache has the answer and all readers
// have copied their pages. After a failure it is left to the garbage collector.
type answerBuffer struct {
	pooled *[largestAnswer]byte // nil for a small answer
	// readers is -1 once the buffer is retired and has no readers.
	readers atomic.Int64
}

// take returns the memory for one attempt. A pooled buffer is only for an answer that nearly fills it, which is what is charged.
func (b *answerBuffer) take(size int64) []byte {
	if size < largestAnswer-largestAnswer/8 {
		return alloc.Uncleared[byte](int(size))
	}
	b.pooled = largeAnswers.Get().(*[largestAnswer]byte)
	return b.pooled[:size]
}

func (b *answerBuffer) addReader() { b.readers.Add(1) }

func (b *answerBuffer) removeReaders(n int64) {
	if b.readers.Add(-n) < 0 && b.pooled != nil {
		largeAnswers.Put(b.pooled)
	}
}

// retire says that no further reader can come.
func (b *answerBuffer) retire() { b.removeReaders(1) }
