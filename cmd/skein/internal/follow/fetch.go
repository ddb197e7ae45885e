package follow

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"golang.org/x/sync/errgroup"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
	"skein/sqlstate"
)

const (
	// fileRows is the number of rows after which a read begins another file.
	fileRows = 1 << 19
	// stallTimeout ends a read that moves no batch, although the gateway and the store answer.
	stallTimeout = 10 * time.Minute
)

var errStalled = fmt.Errorf("no rows have arrived for %s", stallTimeout)

// fetcher streams the results of reads into the files of one record.
type fetcher struct {
	source   *source
	store    *backupstore.Store
	record   int64
	progress backupstore.Progress
}

// all runs the transfers that are not done, up to the first failure. Lost history is an outcome, not a failure.
func (f *fetcher) all(ctx context.Context, transfers []*transfer, jobs int) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(jobs)
	for _, t := range transfers {
		if t.done || running.Err() != nil {
			continue
		}
		group.Go(func() error {
			// No record lists the files of a failed attempt, and pruning spares them until the round ends.
			for ; len(t.files) > 0; t.files = t.files[1:] {
				if err := f.store.Remove(running, t.files[0].Path); err != nil {
					return err
				}
			}
			*t = transfer{read: t.read}
			err := f.one(running, t)
			if err != nil && t.lost == "" {
				return fmt.Errorf("archiving table %s: %w", t.table.QualifiedName(), err)
			}
			t.done = true
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

func (f *fetcher) one(ctx context.Context, t *transfer) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(stallTimeout, func() { cancel(errStalled) })
	defer func() {
		if stall.Stop(); err != nil && errors.Is(context.Cause(ctx), errStalled) {
			err = errStalled
		}
	}()
	result, err := f.source.calls.query(ctx, f.source.session, t.query())
	if err != nil {
		return t.failed(err)
	}
	defer result.Close()
	next := func() (arrow.RecordBatch, error) {
		for {
			stall.Reset(stallTimeout)
			if batch, err := result.Next(); batch == nil || batch.NumRows() > 0 {
				return batch, t.failed(err)
			}
		}
	}
	batch, err := next()
	for batch != nil && err == nil {
		batch, err = f.writeFile(ctx, t, batch, next)
	}
	return err
}

// writeFile writes a file that begins with batch. It returns the first batch that did not fit, or nil at the end.
func (f *fetcher) writeFile(ctx context.Context, t *transfer, batch arrow.RecordBatch, next func() (arrow.RecordBatch, error)) (arrow.RecordBatch, error) {
	w, err := f.store.CreateRows(ctx, archive.RowsPath(f.record), arrow.NewSchema(batch.Schema().Fields(), nil), &f.progress)
	if err != nil {
		return nil, err
	}
	defer w.Abort()
	for batch != nil && w.Rows() < fileRows {
		if err := t.count(batch); err != nil {
			return nil, err
		}
		if err := w.Write(batch); err != nil {
			return nil, err
		}
		if batch, err = next(); err != nil {
			return nil, err
		}
	}
	file, err := w.Commit()
	if err == nil {
		t.files = append(t.files, file)
	}
	return batch, err
}

func (r read) query() string {
	list := strings.Join(backupstore.ColumnRefs(r.table), ", ")
	if r.reason != "" {
		return fmt.Sprintf("SELECT %s FROM skein.stored_rows(%d, %d)", list, r.table.ID, r.upTo)
	}
	return fmt.Sprintf("SELECT _change, _commit_time, %s FROM skein.stored_changes(%d, %d, %d)", list, r.table.ID, r.after, r.upTo)
}

// failed returns an error of the query, and notes whether it means that the history is gone.
func (t *transfer) failed(err error) error {
	if err != nil && sqlstate.CodeOf(err) == sqlstate.ObjectNotInState {
		t.lost, _, _ = strings.Cut(err.Error(), ". Hint: ")
	}
	return err
}

func (t *transfer) count(batch arrow.RecordBatch) error {
	if t.rows += batch.NumRows(); t.reason != "" {
		return nil
	}
	kinds, ok := batch.Column(0).(*array.String)
	if !ok {
		return sqlstate.New(sqlstate.ProtocolViolation, "the gateway has sent _change as %s", batch.Column(0).DataType())
	}
	for i := range kinds.Len() {
		if kinds.Value(i) == "delete" {
			t.deletes++
		}
	}
	return nil
}

var errFileLost = errors.New("the location has lost a file that was just written")

// findFiles checks that the store has the files of some transfers.
func findFiles(ctx context.Context, store *backupstore.Store, transfers []*transfer) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(backupstore.SmallRequests)
	for _, t := range transfers {
		for _, file := range t.files {
			group.Go(func() error { return store.Find(ctx, file) })
		}
	}
	err := group.Wait()
	if sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		return fmt.Errorf("%w: %w", errFileLost, err)
	}
	return err
}
