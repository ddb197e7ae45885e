package rowbuffer

import (
	"slices"
	"sync"
	"weak"
)

// maxSpares bounds the list of spare segments.
const maxSpares = 64

// spares lists the segments whose rows have been encoded, because filling one again is cheaper than growing another. The
// pointers are weak, so a spare segment is garbage: it needs no budget, and the next collection frees it. Once a segment
// is taken, it counts against the limit of its Buffer.
var spares spareList

type spareList struct {
	mu   sync.Mutex
	list []weak.Pointer[segment] // the latest is last
}

func (l *spareList) put(s *segment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.list) == maxSpares {
		l.list = slices.Delete(l.list, 0, 1)
	}
	l.list = append(l.list, weak.Make(s))
}

// take returns the latest segment that holds at most some bytes, or else a new one. It drops those that it passes.
func (l *spareList) take(maxBytes int64) *segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.list) > 0 {
		last := len(l.list) - 1
		s := l.list[last].Value()
		l.list = l.list[:last]
		if s != nil && s.capacity() <= maxBytes {
			return s
		}
	}
	return new(segment)
}
