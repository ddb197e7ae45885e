package replay

import (
	"io"
	"os"
	"sync"

	"skein/sqlstate"
)

// scratch is append-only temporary storage. It needs a file only once it outgrows its buffer. It is safe for concurrent use.
type scratch struct {
	limit int // of tail

	mu      sync.Mutex
	file    *os.File
	flushed int64
	tail    []byte
}

// extent is a range of a scratch.
type extent struct{ offset, size int64 }

func (s *scratch) append(p []byte) (extent, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := extent{s.flushed + int64(len(s.tail)), int64(len(p))}
	if len(s.tail)+len(p) <= s.limit {
		s.tail = append(s.tail, p...)
		return e, nil
	}
	return e, scratchError(s.flush(p))
}

// flush writes the tail, followed by p.
func (s *scratch) flush(p []byte) (err error) {
	if s.file == nil {
		s.file, err = os.CreateTemp("", "skein-restore-*")
		if err != nil {
			return err
		}
		// A file without a name ends with the process, even after a kill.
		if err := os.Remove(s.file.Name()); err != nil {
			return err
		}
	}
	for _, part := range [][]byte{s.tail, p} {
		if _, err := s.file.WriteAt(part, s.flushed); err != nil {
			return err
		}
		s.flushed, s.tail = s.flushed+int64(len(part)), s.tail[:0]
	}
	return nil
}

// ReadAt reads a range that has been appended.
func (s *scratch) ReadAt(p []byte, offset int64) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if offset < s.flushed {
		if n, err = s.file.ReadAt(p[:min(int64(len(p)), s.flushed-offset)], offset); err != nil || n == len(p) {
			return n, scratchError(err)
		}
	}
	return n + copy(p[n:], s.tail[offset+int64(n)-s.flushed:]), nil
}

func (s *scratch) reader(e extent) io.Reader { return io.NewSectionReader(s, e.offset, e.size) }

func (s *scratch) close() {
	if s.file != nil {
		_ = s.file.Close() // Its content is of no further use.
	}
}

func scratchError(err error) error {
	if err == nil {
		return nil
	}
	return sqlstate.New(sqlstate.IOError, "a temporary file cannot be used: %w", err).WithHint("Set TMPDIR to a writable folder with free space.")
}

// stream is a sequence of bytes in a scratch that it shares with others.
type stream struct {
	in      *scratch
	extents []extent
}

func (s *stream) Write(p []byte) (int, error) {
	e, err := s.in.append(p)
	if err != nil {
		return 0, err
	}
	if last := len(s.extents) - 1; last >= 0 && s.extents[last].offset+s.extents[last].size == e.offset {
		s.extents[last].size += e.size
	} else {
		s.extents = append(s.extents, e)
	}
	return len(p), nil
}

func (s *stream) reader() io.Reader {
	parts := make([]io.Reader, len(s.extents))
	for i, e := range s.extents {
		parts[i] = s.in.reader(e)
	}
	return io.MultiReader(parts...)
}
