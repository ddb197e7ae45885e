package z

import (
	"errors"
	"io"
	"os"

	"github.com/dgraph-io/ristretto/z"
)

// MmapFile is a mapped file whose bytes keep their addresses until it is closed. Skein can therefore read a value without
// Badger's lock while Badger changes the length of its file.
type MmapFile struct {
	Data []byte // its capacity is the whole map
	Fd   *os.File

	outgrown [][]byte // earlier maps
}

// NewReader reads the file from an offset on.
func (m *MmapFile) NewReader(offset int) io.Reader {
	return (&z.MmapFile{Data: m.Data}).NewReader(offset)
}

// Bytes returns a range of the file.
func (m *MmapFile) Bytes(offset, size int) ([]byte, error) {
	return (&z.MmapFile{Data: m.Data}).Bytes(offset, size)
}

// Sync writes the changed pages.
func (m *MmapFile) Sync() error {
	if m == nil || len(m.Data) == 0 {
		return nil
	}
	return z.Msync(m.Data)
}

// Truncate syncs the file and sets its length.
func (m *MmapFile) Truncate(size int64) error {
	if err := m.Sync(); err != nil {
		return err
	}
	if err := m.Fd.Truncate(size); err != nil {
		return err
	}
	data := m.Data
	if size > int64(cap(data)) {
		larger, err := z.Mmap(m.Fd, true, 2*size)
		if err != nil {
			return err
		}
		m.outgrown, data = append(m.outgrown, data[:cap(data)]), larger
	}
	m.Data = data[:size]
	return nil
}

// Delete unmaps and removes the file.
func (m *MmapFile) Delete() error {
	if m.Fd == nil {
		return nil
	}
	if err := m.release(0); err != nil {
		return err
	}
	return os.Remove(m.Fd.Name())
}

// Close syncs and unmaps the file. It sets the length to size, unless that is negative.
func (m *MmapFile) Close(size int64) error {
	if m.Fd == nil {
		return nil
	}
	if err := m.Sync(); err != nil {
		return err
	}
	return m.release(size)
}

func (m *MmapFile) release(size int64) (err error) {
	for _, data := range append(m.outgrown, m.Data[:cap(m.Data)]) {
		err = errors.Join(err, z.Munmap(data))
	}
	m.Data, m.outgrown = nil, nil
	if err == nil && size >= 0 {
		err = m.Fd.Truncate(size)
	}
	return errors.Join(err, m.Fd.Close())
}
