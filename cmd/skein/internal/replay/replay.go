package replay

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"iter"

	"github.com/apache/arrow-go/v18/arrow/array"
	"golang.org/x/sync/semaphore"

	"skein/cmd/skein/internal/backupstore"
)

// listBuffer is how many bytes of a table's list of files stay in memory.
const listBuffer = 12 << 10

// Files is the part of a backupstore.Store that a replay reads.
type Files interface {
	Check(context.Context, backupstore.File, *backupstore.Progress) error
	OpenRows(context.Context, backupstore.File, *backupstore.Progress) (array.RecordReader, error)
}

// Config configures a Replay.
type Config struct {
	Files Files
	// Moment is the time to restore, in Unix microseconds.
	Moment int64
	// Jobs is how many files are hashed at a time, in all tables together.
	Jobs int
	// Memory is about how many bytes each call of Resolve holds, besides the batches that it reads.
	Memory int
}

// Replay holds what the tables of one restore share. Different tables may be used concurrently.
type Replay struct {
	Config
	scratch *scratch // has the lists of files, and the bitmaps of rows
	hashing *semaphore.Weighted
}

// New returns a Replay, which the caller must Close.
func New(c Config) *Replay {
	return &Replay{Config: c, scratch: &scratch{limit: c.Memory / 16}, hashing: semaphore.NewWeighted(int64(c.Jobs))}
}

// Close ends the use of all tables.
func (r *Replay) Close() { r.scratch.close() }

// Rows are files that have the columns with some ids.
type Rows struct {
	Columns []int
	Files   []backupstore.File
}

// piece is one file of a table.
type piece struct {
	File    backupstore.File
	Columns []int
	// Changes says that _change and _commit_time precede the columns.
	Changes bool
	// Partial says that some changes may be later than the moment.
	Partial bool `json:",omitempty"`

	// first is the number of its first row in the table. It is a multiple of 8, so each file has whole bytes in a bitmap.
	first int64
	// omitted has a bit for each row that is not restored. It is nil if there is none, or if they are not known yet.
	omitted []byte
}

func bitmapBytes(rows int64) int64 { return (rows + 7) / 8 }

// Changes lists the changes of a table since a copy of it.
type Changes struct {
	replay  *Replay
	files   int64
	deletes int64
	partial bool
	// list, followed by tail, has the pieces as JSON.
	list stream
	tail bytes.Buffer
}

// NewChanges returns an empty list.
func (r *Replay) NewChanges() *Changes { return &Changes{replay: r, list: stream{in: r.scratch}} }

// Add appends the next changes, which end at upTo and include a number of deletes.
func (c *Changes) Add(rows Rows, upTo, deletes int64) error {
	partial := upTo > c.replay.Moment
	c.deletes, c.partial = c.deletes+deletes, c.partial || partial
	for _, f := range rows.Files {
		c.files++
		err := json.NewEncoder(&c.tail).Encode(piece{File: f, Columns: rows.Columns, Changes: true, Partial: partial})
		if err == nil && c.tail.Len() >= listBuffer {
			_, err = c.tail.WriteTo(&c.list)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// pieces yields the files of a copy, and then those of the changes.
func (c *Changes) pieces(copied Rows) iter.Seq2[*piece, error] {
	return func(yield func(*piece, error) bool) {
		list := json.NewDecoder(io.MultiReader(c.list.reader(), bytes.NewReader(c.tail.Bytes())))
		for i, first := 0, int64(0); i < len(copied.Files)+int(c.files); i++ {
			p := &piece{first: first}
			if i < len(copied.Files) {
				p.File, p.Columns = copied.Files[i], copied.Columns
			} else if err := list.Decode(p); err != nil {
				yield(nil, err)
				return
			}
			if first += 8 * bitmapBytes(p.File.Rows); !yield(p, nil) {
				return
			}
		}
	}
}

// Check compares the files of the changes with their checksums.
func (c *Changes) Check(ctx context.Context, progress *backupstore.Progress) error {
	return Each(ctx, readAhead, c.pieces(Rows{}), func(ctx context.Context, p *piece) error {
		return c.replay.Files.Check(ctx, p.File, progress)
	})
}
