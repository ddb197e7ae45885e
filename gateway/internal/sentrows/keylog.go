package sentrows

import (
	"context"
	"os"
	"slices"

	"skein/columnar"
	"skein/internal/exec/mem"
)

const (
	// owner names this package's memory and files in errors.
	owner = "the list of sent rows"
	// bufferedKeys is the number of keys from which a keyLog writes to its file.
	bufferedKeys = 64 << 10
)

// keyLog is a list of keys, of which only the last are in memory.
type keyLog struct {
	space   *mem.SpillSpace
	file    *os.File // nil until keys are written
	written int
	tail    []uint64
}

func (l *keyLog) len() int { return l.written + len(l.tail) }

// flush writes the tail if it is long.
func (l *keyLog) flush() (err error) {
	if len(l.tail) < bufferedKeys {
		return nil
	}
	if l.file == nil {
		l.file, err = l.space.CreateTemp(owner)
		if err != nil {
			return err
		}
	}
	data := columnar.Bytes(l.tail)
	if err := l.space.Reserve(owner, len(data)); err != nil {
		return err
	}
	l.written, l.tail = l.len(), l.tail[:0]
	if _, err := l.file.Write(data); err != nil {
		return mem.SpillError(owner, err)
	}
	return nil
}

// load returns all keys, in memory of the account.
func (l *keyLog) load(ctx context.Context, account *mem.Account) ([]uint64, error) {
	keys, err := mem.Grow(account, []uint64(nil), l.len())
	if err != nil {
		return nil, err
	}
	var offset int64
	for piece := range slices.Chunk(keys[:l.written], bufferedKeys) {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		n, err := l.file.ReadAt(columnar.Bytes(piece), offset)
		if err != nil {
			return nil, mem.SpillError(owner, err)
		}
		offset += int64(n)
	}
	return append(keys[:l.written], l.tail...), nil
}

func (l *keyLog) close() {
	if l.file != nil {
		_ = l.file.Close() // The file is unlinked, and its content is not needed.
		l.space.Release(8 * int64(l.written))
	}
	*l = keyLog{}
}
