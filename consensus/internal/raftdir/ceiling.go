package raftdir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
)

// ceilingFile has a Ceiling. It is overwritten in place, which needs no free space, and is atomic within a sector.
//
//	format, 1 byte | 1 if exact, 1 byte | timestamp, 8 bytes big-endian | Wall, the same | CRC-32 of all that, 4 bytes
//
// Release 0.6 ignores the file. A ceiling that it has outdated is only too low, like a missing one.
const (
	ceilingFile   = "skein-clock"
	ceilingFormat = 1
	ceilingBytes  = 22
)

// Ceiling is a timestamp that a node has not exceeded.
type Ceiling struct {
	Timestamp uint64
	// Wall is the cluster's time of day at the write, as a timestamp.
	Wall uint64
	// Exact says that the node has stopped at the timestamp. Otherwise it had reserved the timestamps up to there.
	Exact bool
}

// ReadCeiling returns the stored ceiling, or the zero value if there is none.
func ReadCeiling(dir string) (Ceiling, error) {
	path := filepath.Join(dir, ceilingFile)
	data, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist) || err == nil && len(data) == 0:
		return Ceiling{}, nil
	case err != nil:
		return Ceiling{}, err
	case len(data) != ceilingBytes || crc32.ChecksumIEEE(data[:18]) != binary.BigEndian.Uint32(data[18:]):
		return Ceiling{}, fmt.Errorf("%s is damaged", path)
	case data[0] != ceilingFormat:
		return Ceiling{}, fmt.Errorf("%s has the unknown format %d", path, data[0])
	}
	return Ceiling{Timestamp: binary.BigEndian.Uint64(data[2:]), Wall: binary.BigEndian.Uint64(data[10:]), Exact: data[1] == 1}, nil
}

// CeilingWriter stores the ceilings of a running node. It is not safe for concurrent use.
type CeilingWriter struct {
	dir  string
	file *os.File // nil before the first write
}

// NewCeilingWriter returns a writer that the caller must Close.
func NewCeilingWriter(dir string) *CeilingWriter { return &CeilingWriter{dir: dir} }

// Write stores a ceiling, which then outlasts the process. It outlasts a power failure after Sync.
func (w *CeilingWriter) Write(c Ceiling) error {
	data := make([]byte, 2, ceilingBytes)
	data[0] = ceilingFormat
	if c.Exact {
		data[1] = 1
	}
	data = binary.BigEndian.AppendUint64(data, c.Timestamp)
	data = binary.BigEndian.AppendUint64(data, c.Wall)
	data = binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data))
	if w.file != nil {
		_, err := w.file.WriteAt(data, 0)
		return err
	}
	file, err := os.OpenFile(filepath.Join(w.dir, ceilingFile), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(data, 0)
	if err = errors.Join(err, file.Truncate(ceilingBytes), syncName(w.dir)); err != nil {
		return errors.Join(err, file.Close())
	}
	w.file = file
	return nil
}

// syncName makes the name of a new file durable.
func syncName(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// Sync makes the last write durable.
func (w *CeilingWriter) Sync() error {
	if w.file == nil {
		return nil
	}
	return w.file.Sync()
}

// Close syncs and closes the file.
func (w *CeilingWriter) Close() error {
	if w.file == nil {
		return nil
	}
	return errors.Join(w.file.Sync(), w.file.Close())
}
