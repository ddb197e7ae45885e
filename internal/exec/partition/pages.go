package partition

import (
	"bufio"
	"os"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

const (
	spiller     = "aggregation"
	bufferBytes = 128 << 10
	// Pages take up to 1/spillPart of a limit on spill files. The rest is for aggregates, whose files are more compact.
	spillPart = 4
)

// pageFile is a temporary file with the buffers of vectors, as they are in memory. Its index stays in memory, so a
// reader can take any column of any page. Once it is flushed, several goroutines may read it.
type pageFile struct {
	space      *mem.SpillSpace // may be nil
	acct       *mem.Account    // of the buffer and the index
	file       *os.File
	buffer     *bufio.Writer
	size       int64
	indexBytes int64
	failed     bool // nothing more can be written
}

// page is a batch of one partition.
type page struct {
	rows   int
	hashes extent
	cols   []pageColumn
}

type extent struct{ at, size int64 }

// pageColumn is a vector whose buffers are in the file. A dictionary stays in memory, where its size is bounded.
type pageColumn struct {
	typ                         arrow.DataType
	len                         int
	constant                    bool
	dict                        *columnar.Vector
	valid, data, offsets, codes extent
	children                    []pageColumn
}

func (f *pageFile) hasRoom() bool {
	return f.space != nil && !f.failed && f.space.Used() < f.space.Limit()/spillPart
}

// write appends a page. hashes may be empty.
func (f *pageFile) write(b *columnar.Batch, hashes []uint32) (_ page, err error) {
	if f.file == nil {
		f.file, err = f.space.CreateTemp(spiller)
		if err != nil {
			return page{}, err
		}
		mem.Charge(f.acct, bufferBytes)
		f.buffer = bufio.NewWriterSize(f.file, bufferBytes)
	}
	p := page{rows: b.Len}
	if err := f.put(&p.hashes, columnar.Bytes(hashes)); err != nil {
		return page{}, err
	}
	p.cols, err = f.writeColumns(b.Cols)
	return p, err
}

func (f *pageFile) writeColumns(vectors []*columnar.Vector) (_ []pageColumn, err error) {
	if len(vectors) == 0 {
		return nil, nil
	}
	size := int64(unsafe.Sizeof(page{})) + int64(len(vectors))*int64(unsafe.Sizeof(pageColumn{}))
	mem.Charge(f.acct, size)
	f.indexBytes += size
	cols := make([]pageColumn, len(vectors))
	for i := 0; i < len(vectors) && err == nil; i++ {
		err = f.writeColumn(&cols[i], vectors[i])
	}
	return cols, err
}

func (f *pageFile) writeColumn(c *pageColumn, v *columnar.Vector) (err error) {
	*c = pageColumn{typ: v.Type, len: v.Len, constant: v.Const, dict: v.Dict}
	if err := f.put(&c.valid, v.Valid); err != nil {
		return err
	}
	if v.Dict != nil {
		return f.put(&c.codes, columnar.Bytes(v.Codes))
	}
	if err := f.put(&c.offsets, columnar.Bytes(v.Offsets)); err != nil {
		return err
	}
	if err := f.put(&c.data, v.Data); err != nil {
		return err
	}
	c.children, err = f.writeColumns(v.Children)
	return err
}

// put appends some bytes, and notes where they are.
func (f *pageFile) put(to *extent, data []byte) error {
	if len(data) == 0 {
		return nil
	}
	if err := f.space.Reserve(spiller, len(data)); err != nil {
		return err
	}
	*to = extent{at: f.size, size: int64(len(data))}
	f.size += to.size
	if _, err := f.buffer.Write(data); err != nil {
		return mem.SpillError(spiller, err)
	}
	return nil
}

func (f *pageFile) flush() error {
	if f.buffer == nil {
		return nil
	}
	if err := f.buffer.Flush(); err != nil {
		return mem.SpillError(spiller, err)
	}
	return nil
}

// readColumn fills v, whose buffers it reuses.
func (f *pageFile) readColumn(c *pageColumn, v *columnar.Vector) error {
	v.Type, v.Len, v.Const, v.Dict = c.typ, c.len, c.constant, c.dict
	v.Valid, v.Data = mem.ReuseBytes(v.Valid, int(c.valid.size)), mem.ReuseBytes(v.Data, int(c.data.size))
	v.Offsets, v.Codes = vec.Resize(v.Offsets, int(c.offsets.size/4)), vec.Resize(v.Codes, int(c.codes.size/4))
	if c.valid.size == 0 {
		v.Valid = nil
	}
	if c.dict == nil {
		v.Codes = nil
	}
	buffers := [...][]byte{v.Valid, v.Data, columnar.Bytes(v.Offsets), columnar.Bytes(v.Codes)}
	for i, from := range [...]extent{c.valid, c.data, c.offsets, c.codes} {
		if err := f.read(from, buffers[i]); err != nil {
			return err
		}
	}
	v.Children = vec.ChildVectors(v.Children, len(c.children))
	for i, child := range v.Children {
		if err := f.readColumn(&c.children[i], child); err != nil {
			return err
		}
	}
	return nil
}

func (f *pageFile) read(from extent, to []byte) error {
	if _, err := f.file.ReadAt(to, from.at); err != nil {
		return mem.SpillError(spiller, err)
	}
	return nil
}

// close deletes the file.
func (f *pageFile) close() error {
	if f.file == nil {
		return nil
	}
	f.space.Release(f.size)
	err := f.file.Close()
	*f = pageFile{space: f.space, acct: f.acct}
	return err
}
