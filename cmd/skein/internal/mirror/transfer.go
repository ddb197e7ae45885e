package mirror

import (
	"context"
	"iter"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/cli/client"
)

// The ingests of a transfer commit in rounds, between which tablets can split. A kill loses one round.
const (
	firstRound   = 250 * time.Millisecond
	longestRound = 16 * time.Second
)

// transfer moves rows from a snapshot into Skein.
type transfer struct {
	snapshot *pgsource.Snapshot
	parallel int
	// writers begins with the caller's session. The others are opened as they are needed.
	writers []*target
}

// load says what to select from each piece, and where to store it.
type load struct {
	into     client.Table
	shape    *table // its columns
	selected string
	// versions means that versionColumns follow the selected ones.
	versions bool
	packed   func(rows, bytes int64) // may be nil; several goroutines call it
}

func (t *transfer) closeWriters() {
	for _, w := range t.writers[1:] {
		w.close()
	}
}

// run returns the number of rows. After an error, any subset of them is stored.
func (t *transfer) run(ctx context.Context, l load, pieces []piece) (int64, error) {
	readers, err := t.snapshot.Readers(ctx, min(t.parallel, len(pieces)))
	if err != nil {
		return 0, err
	}
	for len(t.writers) < len(readers) {
		w, err := openTarget(ctx, t.writers[0].options, t.writers[0].marker)
		if err != nil {
			return 0, err
		}
		t.writers = append(t.writers, w)
	}
	var taken, rows atomic.Int64
	for round := firstRound; int(taken.Load()) < len(pieces); round = min(2*round, longestRound) {
		group, ctx := errgroup.WithContext(ctx)
		end := time.Now().Add(round)
		share := func(yield func(piece) bool) {
			for {
				if i := int(taken.Add(1)) - 1; i >= len(pieces) || !yield(pieces[i]) || time.Now().After(end) {
					return
				}
			}
		}
		for i, reader := range readers {
			group.Go(func() error {
				next, stop := iter.Pull2(l.rows(ctx, reader, share))
				defer stop()
				first, err, pending := next()
				if err != nil || !pending { // An ingest without rows would cost as much as a small one.
					return err
				}
				r := newRowReader(l.shape, func() (row, error) {
					if pending {
						pending = false
						return first, nil
					}
					values, err, _ := next()
					return values, err
				})
				r.packed = func(moreRows, bytes int64) {
					if rows.Add(moreRows); l.packed != nil {
						l.packed(moreRows, bytes)
					}
				}
				return t.writers[i].ingest(ctx, l.into, r)
			})
		}
		if err := group.Wait(); err != nil {
			return 0, err
		}
	}
	return rows.Load(), nil
}

// rows yields the rows of pieces, and stops after an error. A row is valid until the next one.
func (l load) rows(ctx context.Context, reader *pgsource.Conn, pieces iter.Seq[piece]) iter.Seq2[row, error] {
	return func(yield func(row, error) bool) {
		values, more := make(row, len(l.shape.Columns)), true
		var address []byte
		selected := l.selected
		if l.versions {
			selected = strings.TrimPrefix(selected+", NULL, ctid, xmin", ", ")
		}
		for p := range pieces {
			err := p.read(ctx, reader, selected, func(texts [][]byte) bool {
				for i, text := range texts {
					values[i] = l.shape.Columns[i].convert(borrowedCell(text))
				}
				if at := len(values) - len(versionColumns); l.versions {
					address = strconv.AppendInt(address[:0], addressOf(texts[at+1]), 10)
					values[at], values[at+1] = cell{p.file, present}, borrowedCell(address)
				}
				more = yield(values, nil)
				return more
			})
			if pgsource.InvalidText(err) {
				err = invalidPiece{err, p}
			}
			if err != nil {
				yield(nil, err)
			}
			if err != nil || !more {
				return
			}
		}
	}
}
