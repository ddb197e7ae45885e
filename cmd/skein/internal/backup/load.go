package backup

import (
	"context"
	"fmt"
	"iter"

	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/catalog"
	"skein/cmd/skein/internal/replay"
	"skein/internal/cli/client"
)

// load is the rows of one ingest.
type load struct {
	name string
	rows int64
	open func(context.Context) (array.RecordReader, error)
}

// loadsOf yields the rows of a table in their order.
func loadsOf(s origin, t *rows, m *meter) iter.Seq2[load, error] {
	if s.moment != nil {
		return func(yield func(load, error) bool) {
			for l, err := range s.moment.tables[t.ID].Loads(&m.Progress) {
				open := func(ctx context.Context) (array.RecordReader, error) { return l.Open(ctx), nil }
				if !yield(load{"archived rows", l.Rows, open}, err) {
					return
				}
			}
		}
	}
	return func(yield func(load, error) bool) {
		for _, f := range t.Files {
			open := func(ctx context.Context) (array.RecordReader, error) {
				return s.from.store.OpenRows(ctx, f, &m.Progress)
			}
			if !yield(load{s.from.root + f.Path, f.Rows, open}, nil) {
				return
			}
		}
	}
}

func bytesToLoad(s origin, tables []*rows) (total int64) {
	if s.moment == nil {
		_, total = totals(filesOf(tables))
		return total
	}
	for _, t := range tables {
		total += s.moment.tables[t.ID].Bytes
	}
	return total
}

// loadRows fills the staged tables.
func (r *restore) loadRows(ctx context.Context) error {
	if r.moment != nil {
		r.moment.announce("loading " + count(len(r.rows()), "table"))
	}
	meter := r.startMeter("restore", bytesToLoad(r.origin, r.rows()))
	defer meter.Stop()
	cooling := newCoolingWait(r, meter)
	type job func(context.Context) error
	jobs := func(yield func(job, error) bool) {
		for _, t := range r.rows() {
			into, loads := r.placed[t.ID], loadsOf(r.origin, t, meter)
			run := func(ctx context.Context, l load) error { return ingest(ctx, r, into, l, meter, cooling) }
			if keepsOrder(r.source, into) && keepsOrder(r.target, into) {
				if !yield(func(ctx context.Context) error { return replay.Each(ctx, 1, loads, run) }, nil) {
					return
				}
				continue
			}
			for l, err := range loads {
				if !yield(func(ctx context.Context) error { return run(ctx, l) }, err) {
					return
				}
			}
		}
	}
	return replay.Each(ctx, r.Jobs, jobs, func(ctx context.Context, run job) error { return run(ctx) })
}

// ingest appends a load to its staged table, exactly once.
func ingest(ctx context.Context, r *restore, into *catalog.Table, l load, meter *meter, cooling *coolingWait) error {
	r.mu.Lock()
	skipped := r.skipped[into.ID] != ""
	r.mu.Unlock()
	if skipped {
		return nil
	}
	retry := client.Retry{Elapsed: r.Retry, Notify: func(err error) { meter.Note(fmt.Sprintf("trying again after: %q", err)) }}
	connect := func() (*client.Client, error) { return r.connect(ctx) }
	retry.Begin = func(w client.Write) error { // A repeated load is the same write, so an attempt in doubt cannot double its rows.
		retry.Last = &w
		return nil
	}
	var n int64
	err := cooling.run(ctx, func() (err error) {
		n, err = client.IngestOnce(ctx, connect, client.Table{Schema: r.staging(into.Schema), Name: into.Name}, client.FailOnConflict, retry,
			func() (array.RecordReader, error) { return l.open(ctx) })
		return err
	})
	if err == nil && n != l.rows {
		err = fmt.Errorf("%d rows were stored instead of %d", n, l.rows)
	}
	if err != nil {
		return r.tolerate(blame(ctx, into, fmt.Errorf("loading %s into %s: %w", l.name, described(into), err)))
	}
	meter.Rows.Add(n)
	return nil
}
