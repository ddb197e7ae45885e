package tablewrite

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/internal/exec/mem"
	"skein/internal/exec/spill"
	"skein/internal/types/coltype"
)

const (
	// copiesDisk bounds the files of all rowCopies of a gateway that has no spill limit.
	copiesDisk = 1 << 30
	copyOwner  = "the copy of a write's rows"
)

// rowCopy has all rows that a write has streamed: up to maxReplayBytes in memory, and the later ones in a file. Its zero
// value keeps nothing.
type rowCopy struct {
	budget   *exec.Budget
	space    *mem.SpillSpace // nil allows no file
	needed   bool            // the caller cannot produce the rows again
	complete bool            // no row was streamed without a copy
	batches  []*columnar.Batch
	bytes    int64
	file     *rowFile
	resends  int // since the last new rows
}

// add copies rows that are about to be streamed. It drops all copies if they do not fit, and returns the reason.
func (c *rowCopy) add(b *columnar.Batch, schema *arrow.Schema) (err error) {
	c.resends = 0
	if !c.complete {
		return nil
	}
	if c.file == nil {
		bytes := batchutil.RowWidth(b.Cols...) * int64(b.Rows())
		if c.bytes+bytes <= maxReplayBytes && c.budget.Reserve("write", bytes) == nil {
			c.batches, c.bytes = append(c.batches, b.Clone()), c.bytes+bytes
			return nil
		}
		c.file, err = newRowFile(c.space, schema)
	}
	if err == nil {
		err = c.file.append(b)
	}
	if err != nil {
		c.drop()
	}
	return err
}

// each passes all rows to f, in their order.
func (c *rowCopy) each(f func(*columnar.Batch) error) error {
	for _, b := range c.batches {
		if err := f(b); err != nil {
			return err
		}
	}
	if c.file == nil {
		return nil
	}
	return c.file.each(f)
}

func (c *rowCopy) drop() {
	if c.bytes > 0 {
		c.budget.Release(c.bytes)
	}
	if c.file != nil {
		c.file.close()
	}
	*c = rowCopy{needed: c.needed}
}

// rowFile is a temporary file of batches that can be read while it grows. Unlike a spill.Log it is not compressed,
// because every large load writes it and few read it.
type rowFile struct {
	space  *mem.SpillSpace
	schema *arrow.Schema
	file   *os.File
	size   int64
	buffer *bufio.Writer
	writer *ipc.Writer
}

func newRowFile(space *mem.SpillSpace, schema *arrow.Schema) (*rowFile, error) {
	if space == nil {
		return nil, fmt.Errorf("%s has no spill directory", copyOwner)
	}
	file, err := space.CreateTemp(copyOwner)
	if err != nil {
		return nil, err
	}
	f := &rowFile{space: space, schema: schema, file: file}
	f.buffer = bufio.NewWriterSize(f, spill.BufferSize)
	f.writer = ipc.NewWriter(f.buffer, ipc.WithSchema(coltype.StorageSchema(schema)))
	return f, nil
}

// Write counts the bytes against the space.
func (f *rowFile) Write(p []byte) (int, error) {
	if err := f.space.Reserve(copyOwner, len(p)); err != nil {
		return 0, err
	}
	f.size += int64(len(p))
	return f.file.Write(p)
}

func (f *rowFile) append(b *columnar.Batch) error {
	record, err := columnar.ToArrow(b, f.schema)
	if err != nil {
		return err
	}
	defer record.Release()
	return cmp.Or(f.writer.Write(record), f.buffer.Flush())
}

func (f *rowFile) each(take func(*columnar.Batch) error) error {
	reader, err := ipc.NewReader(io.NewSectionReader(f.file, 0, f.size))
	if err != nil {
		return mem.SpillError(copyOwner, err)
	}
	defer reader.Release()
	for reader.Next() {
		b, err := columnar.FromRecord(reader.RecordBatch(), f.schema)
		if err == nil {
			err = take(b)
		}
		if err != nil {
			return err
		}
	}
	if err := reader.Err(); err != nil {
		return mem.SpillError(copyOwner, err)
	}
	return nil
}

func (f *rowFile) close() {
	_ = f.file.Close() // The file is unlinked, and its content is not needed.
	f.space.Release(f.size)
}
