package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"golang.org/x/sync/errgroup"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/base/errtext"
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
	bundler  *bundler // nil while release 0.5 must be able to read the archive
}

// attempt is one run of a transfer.
type attempt struct {
	*transfer
	// small has the bytes of last, if that file is left for a bundle.
	last  backupstore.File
	small []byte
}

// all runs the transfers that are not done, up to the first failure that may hit the others too.
// Lost history is an outcome, not a failure.
func (f *fetcher) all(ctx context.Context, transfers []*transfer, jobs int) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(jobs)
	// Behind a read that keeps failing, the others get their own tries, so that their waits for a gap do not add up.
	tryAll := slices.ContainsFunc(transfers, (*transfer).keepsFailing)
	lasting := make([]error, len(transfers))
	for i, t := range transfers {
		if t.done || running.Err() != nil {
			continue
		}
		group.Go(func() error {
			a, err := f.try(running, t)
			switch {
			case err != nil && (isLasting(t.refusal) || tryAll && t.refusal != nil):
				lasting[i] = err
			case err != nil:
				return err
			case a.small != nil:
				return f.bundler.add(ctx, t, a.last, a.small)
			default:
				t.done = true
			}
			return nil
		})
	}
	err := group.Wait()
	if f.bundler != nil { // Also after a failure, so that no finished read is repeated.
		err = cmp.Or(err, f.bundler.flush(ctx, 0))
	}
	return cmp.Or(err, cmp.Or(lasting...), ctx.Err())
}

// try runs a transfer from its start, and counts the failures of its query.
func (f *fetcher) try(ctx context.Context, t *transfer) (*attempt, error) {
	// No record lists the files of a failed attempt. If the store refuses to remove them, pruning tries after the round.
	for _, file := range t.files {
		if f.store.Remove(ctx, file.Path) != nil {
			break
		}
	}
	before := *t
	*t = transfer{read: t.read}
	a := &attempt{transfer: t}
	err := f.one(ctx, a)
	switch {
	case err == nil || t.lost != "":
		return a, nil
	case ctx.Err() != nil: // Another transfer has failed first.
		t.refusal, t.failures = before.refusal, before.failures
	case t.refusal != nil:
		t.failures = before.failures.next()
	}
	return nil, fmt.Errorf("archiving table %s: %w", t.table.QualifiedName(), err)
}

func (f *fetcher) one(ctx context.Context, t *attempt) (err error) {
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
func (f *fetcher) writeFile(ctx context.Context, t *attempt, batch arrow.RecordBatch, next func() (arrow.RecordBatch, error)) (arrow.RecordBatch, error) {
	w, err := f.store.BufferRows(ctx, archive.RowsPath(f.record), arrow.NewSchema(batch.Schema().Fields(), nil), &f.progress)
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
	if batch == nil && f.bundler != nil {
		t.last, t.small, err = w.CommitIfLarge()
	} else {
		t.last, err = w.Commit()
	}
	if err == nil && t.small == nil {
		t.files = append(t.files, t.last)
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
	t.refusal = err
	if sqlstate.CodeOf(err) == sqlstate.ObjectNotInState {
		t.lost = errtext.WithoutHint(err)
	}
	return err
}

func (t *transfer) count(batch arrow.RecordBatch) error {
	t.rows += batch.NumRows()
	if t.reason != "" {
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
	seen := map[string]bool{} // Files share bundles.
	for _, t := range transfers {
		for _, file := range t.files {
			if !seen[file.Path] {
				seen[file.Path] = true
				group.Go(func() error { return store.Find(ctx, file) })
			}
		}
	}
	err := group.Wait()
	if sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		return fmt.Errorf("%w: %w", errFileLost, err)
	}
	return err
}
