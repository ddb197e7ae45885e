package spill

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/types/coltype"
)

// A log that can spill keeps at most 1/rowLogShare of any budget in memory, to leave room for the operators that read
// it.
const rowLogShare = 4

// Log is a list of batches that can be read repeatedly. It keeps batches in memory up to
// a limit, and spills the rest if it can. It has one writer at a time. Existing batches
// may be read concurrently.
type Log struct {
	schema   *arrow.Schema
	operator string
	acct     *mem.Account
	space    *mem.SpillSpace // nil: all is kept in memory
	file     *File
	offset   int64 // end of file
	entries  []LogEntry
	memory   int64 // held by entries
	most     int64 // memory limit, beyond which entries spill
	rows     int64
}

// LogEntry locates one batch of a Log, in memory or on disk.
type LogEntry struct {
	batch *columnar.Batch
	acct  *mem.Account // of batch
	at    int64
	size  int64
}

// NewLog returns an empty log. name identifies its owner in errors.
func NewLog(name string, schema *arrow.Schema, env *operator.Env) *Log {
	return &Log{
		schema: schema, operator: name, acct: env.Budget.Account(name), space: operator.SpillSpace(env),
		most: min(int64(threshold.RowLogBytes.Int()), mem.Limit(env.Budget)/rowLogShare),
	}
}

// ShareMemory divides the log's memory limit by n and caps it at most bytes.
func (l *Log) ShareMemory(n int, most int64) { l.most = min(l.most/int64(n), most) }

// Entry returns the location of batch i, for LogCursor.Load.
func (l *Log) Entry(i int) LogEntry { return l.entries[i] }

// Rows returns the number of rows appended.
func (l *Log) Rows() int64 { return l.rows }

// Schema returns the physical schema of the rows.
func (l *Log) Schema() *arrow.Schema { return l.schema }

// Len returns the number of batches appended, including released ones.
func (l *Log) Len() int { return len(l.entries) }

// Append copies the selected rows of a batch to the end.
func (l *Log) Append(b *columnar.Batch) error {
	if b.Rows() == 0 {
		return nil
	}
	l.rows += int64(b.Rows())
	if l.space == nil || l.memory < l.most {
		store, err := rowstore.New(l.schema, l.acct)
		if err != nil {
			return err
		}
		if err = store.Append(b.Cols, b.Sel, b.Len); err == nil {
			acct := mem.Split(l.acct, store.Held())
			l.memory += acct.Held()
			l.entries = append(l.entries, LogEntry{batch: store.Batch(), acct: acct})
			return nil
		}
		store.Free()
		if l.space == nil {
			return err
		}
	}
	return l.spill(b)
}

// spill writes a batch to the file, as a stream of its own.
func (l *Log) spill(b *columnar.Batch) error {
	if l.file == nil {
		var err error
		l.file, err = Create(l.space, l.operator, l.schema)
		if err != nil {
			return err
		}
	}
	rec, err := columnar.ToArrow(b, l.schema)
	if err != nil {
		return fmt.Errorf("spilling %s: %w", l.operator, err)
	}
	defer rec.Release()
	var encoded bytes.Buffer
	w := ipc.NewWriter(&encoded, ipc.WithSchema(coltype.StorageSchema(l.schema)), ipc.WithLZ4())
	if err = w.Write(rec); err == nil {
		err = w.Close()
	}
	if err != nil {
		return fmt.Errorf("spilling %s: %w", l.operator, err)
	}
	n := int64(encoded.Len())
	if _, err := (*spillSink)(l.file).Write(encoded.Bytes()); err != nil {
		return l.file.check(err)
	}
	l.entries = append(l.entries, LogEntry{at: l.offset, size: n})
	l.offset += n
	return nil
}

// Release frees the memory of batch i, which must not be read again.
func (l *Log) Release(i int) {
	if e := &l.entries[i]; e.batch != nil {
		e.batch = nil
		l.memory -= e.acct.Held()
		e.acct.Close()
	}
}

// Reset removes all rows and releases their memory and disk space.
func (l *Log) Reset() error {
	for i := range l.entries {
		l.Release(i)
	}
	l.acct.Close()
	l.entries, l.rows, l.offset = l.entries[:0], 0, 0
	err := l.file.Close()
	l.file = nil
	return err
}

// LogCursor reads single batches of a Log.
type LogCursor struct {
	Log    *Log // the log to read
	reader *ipc.Reader
	view   columnar.Batch
}

// Load returns the batch of an entry. The batch is valid until the next Load or Release.
func (c *LogCursor) Load(e LogEntry) (*columnar.Batch, error) {
	c.Release()
	if e.batch != nil {
		c.view = *e.batch
		return &c.view, nil
	}
	doing := "reading what " + c.Log.operator + " spilled"
	var err error
	c.reader, err = ipc.NewReader(io.NewSectionReader(c.Log.file.file, e.at, e.size))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", doing, err)
	}
	if !c.reader.Next() {
		return nil, fmt.Errorf("%s: %w", doing, errors.Join(io.ErrUnexpectedEOF, c.reader.Err()))
	}
	b, err := columnar.FromRecord(c.reader.RecordBatch(), c.Log.schema)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", doing, err)
	}
	return b, nil
}

// Release frees the batch that was last read from disk.
func (c *LogCursor) Release() {
	if c.reader != nil {
		c.reader.Release()
		c.reader = nil
	}
}

// logReader reads the rows of a log. Closing it leaves them in the log.
type logReader struct {
	LogCursor
	next int
}

// NewLogReader returns an operator that emits the rows of l. Closing it does not change
// the log.
func NewLogReader(l *Log) operator.Operator { return &logReader{LogCursor: LogCursor{Log: l}} }

func (r *logReader) Schema() *arrow.Schema { return r.Log.schema }

func (r *logReader) Close() error {
	r.Release()
	return nil
}

func (r *logReader) Next(ctx context.Context) (*columnar.Batch, error) {
	if r.next >= len(r.Log.entries) {
		return nil, nil
	}
	if err := execerr.Canceled(ctx); err != nil {
		return nil, err
	}
	r.next++
	return r.Load(r.Log.entries[r.next-1])
}
