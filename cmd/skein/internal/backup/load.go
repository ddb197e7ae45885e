package backup

import (
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/catalog"
	"skein/internal/client"
)

// loadRows appends each file to its staged table, exactly once.
func (r *restore) loadRows(ctx context.Context) error {
	type load struct {
		file
		into *catalog.Table
	}
	var jobs [][]load // Each loads its files one after the other.
	total := int64(0)
	for _, t := range r.rows() {
		into := r.placed[t.ID]
		for i, f := range t.Files {
			if i == 0 || !keepsOrder(r.source, into) || !keepsOrder(r.target, into) {
				jobs = append(jobs, nil)
			}
			jobs[len(jobs)-1], total = append(jobs[len(jobs)-1], load{f, into}), total+f.Bytes
		}
	}
	meter := r.startMeter("restore", total)
	defer meter.Stop()
	retry := client.Retry{Elapsed: r.Retry, Notify: func(err error) { meter.Note(fmt.Sprintf("trying again after: %q", err)) }}
	connect := func() (*client.Client, error) { return r.connect(ctx) }
	loadFile := func(ctx context.Context, l load) error {
		r.mu.Lock()
		skipped := r.skipped[l.into.ID] != ""
		r.mu.Unlock()
		if skipped {
			return nil
		}
		n, err := client.IngestOnce(ctx, connect, client.Table{Schema: r.staging(l.into.Schema), Name: l.into.Name}, client.FailOnConflict, retry,
			func() (array.RecordReader, error) { return r.from.store.OpenRows(ctx, l.file, &meter.Progress) })
		if err == nil && n != l.Rows {
			err = fmt.Errorf("%d rows were stored instead of %d", n, l.Rows)
		}
		if err != nil {
			return r.tolerate(blame(ctx, l.into, fmt.Errorf("loading %s%s into %s: %w", r.from.root, l.Path, described(l.into), err)))
		}
		meter.Rows.Add(n)
		return nil
	}
	return each(ctx, r.Jobs, jobs, func(ctx context.Context, loads []load) error {
		for _, l := range loads {
			if err := loadFile(ctx, l); err != nil {
				return err
			}
		}
		return nil
	})
}
