// Package replay keeps the data that a client streams, which it sends only once, so that a write can start over.
package replay

import (
	"encoding/binary"
	"io"
	"os"
	"slices"

	"skein/internal/exec/mem"
	"skein/sqlstate"
)

const (
	// owner names a Log in errors.
	owner = "the copy of the sent rows"
	// memoryBytes is the size from which a Log moves its messages to a file.
	memoryBytes = 1 << 20
	// lengthBytes is the size of the length before each message.
	lengthBytes = 8
)

// Log is a sequence of messages. A nil Log keeps nothing. It is not safe for concurrent use.
type Log struct {
	space  *mem.SpillSpace
	file   *os.File // nil until the first flush
	onDisk int64    // the bytes of file
	tail   []byte   // the bytes after those
	// lost is why the messages are incomplete. Most writes never start over, so only Rewind reports it.
	lost error

	next    int64  // the offset of the message that Next returns
	message []byte // the result of Next
}

// NewLog returns an empty Log. The caller closes it.
func NewLog(space *mem.SpillSpace) *Log { return &Log{space: space} }

// Append adds a message, which Next returns only after a Rewind.
func (l *Log) Append(message []byte) {
	if l == nil || l.lost != nil {
		return
	}
	l.tail = binary.LittleEndian.AppendUint64(l.tail, uint64(len(message)))
	l.tail = append(l.tail, message...)
	l.next = l.size()
	if len(l.tail) >= memoryBytes {
		l.lost = l.flush()
	}
	if l.lost != nil { // The rest is useless, and other writes may need its space.
		l.Close()
	}
}

func (l *Log) size() int64 { return l.onDisk + int64(len(l.tail)) }

func (l *Log) flush() (err error) {
	if l.file == nil {
		l.file, err = l.space.CreateTemp(owner)
		if err != nil {
			return err
		}
	}
	if err := l.space.Reserve(owner, len(l.tail)); err != nil {
		return err
	}
	l.onDisk += int64(len(l.tail))
	_, err = l.file.Write(l.tail)
	l.tail = l.tail[:0]
	if err != nil {
		return mem.SpillError(owner, err)
	}
	return nil
}

// Rewind makes Next start at the first message. It fails if the disk has refused some.
func (l *Log) Rewind() error {
	if l.lost != nil {
		return sqlstate.New(sqlstate.CodeOf(l.lost), "the write cannot start over for the wider column type, because %s did not fit into the spill directory", owner).
			WithDetail("Cause: %v", l.lost).
			WithHint("Nothing was stored. Send the rows again, in smaller parts or with a higher spill_limit.")
	}
	l.next = 0
	return nil
}

// Next returns the next message, which is valid until the next call, or io.EOF after the last.
func (l *Log) Next() ([]byte, error) {
	if l == nil || l.next == l.size() {
		return nil, io.EOF
	}
	length, err := l.read(lengthBytes)
	if err != nil {
		return nil, err
	}
	return l.read(int(binary.LittleEndian.Uint64(length)))
}

// read returns the next n bytes. A flush writes whole messages, so they are either in the file or in memory.
func (l *Log) read(n int) ([]byte, error) {
	at := l.next
	l.next += int64(n)
	if at >= l.onDisk {
		return l.tail[at-l.onDisk:][:n], nil
	}
	l.message = slices.Grow(l.message[:0], n)[:n]
	if _, err := l.file.ReadAt(l.message, at); err != nil {
		return nil, mem.SpillError(owner, err)
	}
	return l.message, nil
}

// Source returns a function that gives the rest of the log, and then the messages of receive, which it appends.
func (l *Log) Source(receive func() ([]byte, error)) func() ([]byte, error) {
	return func() ([]byte, error) {
		if message, err := l.Next(); err != io.EOF {
			return message, err
		}
		message, err := receive()
		if err == nil {
			l.Append(message)
		}
		return message, err
	}
}

// Close frees the messages. It may be called more than once.
func (l *Log) Close() {
	if l == nil {
		return
	}
	if l.file != nil {
		l.space.Release(l.onDisk)
		_ = l.file.Close() // Nothing reads the file again.
	}
	*l = Log{lost: l.lost}
}
