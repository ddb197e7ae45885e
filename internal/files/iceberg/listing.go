package iceberg

import (
	"context"
	"errors"
	"slices"
	"sync"

	"skein/internal/files/lake"
)

// errMixed means that a manifest's files have a different content type than the manifest list states.
var errMixed = errors.New("a manifest mixes data files and delete files")

// list implements lake.Snapshot.List. It reads the delete files first, so that it need not hold
// the data files with their bounds.
func (w *snapshotReader) list(ctx context.Context, list []manifestFile, columns []field, out *lake.Snapshot) error {
	list, skipped := w.selectManifests(list)
	attempt := func(mixed bool) error {
		out.Files, out.Skipped = nil, skipped
		deletes, err := w.listDeletes(ctx, list, mixed, out)
		if err != nil {
			return err
		}
		w.keys = deletes.equalityIDs
		out.Dropped, err = w.dropped(readable(columns, out.Fields), w.keys)
		if err != nil {
			return err
		}
		return w.listData(ctx, list, mixed, deletes, out)
	}
	if err := attempt(false); !errors.Is(err, errMixed) {
		return err
	}
	return attempt(true)
}

// readable returns the columns of a schema that the snapshot's fields do not refuse.
func readable(columns []field, fields []lake.Field) (out []field) {
	for i, c := range columns {
		if fields[i].Refusal == nil {
			out = append(out, c)
		}
	}
	return out
}

func (w *snapshotReader) listDeletes(ctx context.Context, list []manifestFile, mixed bool, out *lake.Snapshot) (*deleteIndex, error) {
	var all []*deleteFile
	list = slices.DeleteFunc(slices.Clone(list), func(m manifestFile) bool { return !mixed && m.Content == contentData })
	if err := w.stream(ctx, list, func(b batch) error {
		if !mixed && len(b.data) > 0 {
			return errMixed
		}
		for i := range b.deletes {
			all = append(all, &b.deletes[i])
		}
		if limit := max(w.by.MaxFiles, lake.MaxFiles); len(all) > limit {
			return tooMany(w.name, limit, "delete files")
		}
		return nil
	}); err != nil {
		return nil, err
	}
	return newDeleteIndex(w.name, all, out, w.by.AllDeletes)
}

func (w *snapshotReader) listData(ctx context.Context, list []manifestFile, mixed bool, deletes *deleteIndex, out *lake.Snapshot) error {
	leaves, files := map[int32]lake.Field{}, lake.NewCollector(w.name, w.by, out)
	addLeaves(leaves, slices.Concat(out.Fields, out.Dropped))
	list = slices.DeleteFunc(slices.Clone(list), func(m manifestFile) bool { return !mixed && m.Content != contentData })
	return w.stream(ctx, list, func(b batch) (err error) {
		if !mixed && len(b.deletes) > 0 {
			return errMixed
		}
		out.Skipped += b.skipped
		for _, f := range b.data {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			f.Constants, err = w.constants(&f, leaves)
			if err != nil {
				return err
			}
			f.Deletes = deletes.of(&f)
			if err := files.Add(f.DataFile); err != nil {
				return err
			}
		}
		return nil
	})
}

// stream visits the selected files of manifests in order. It reads some manifests ahead.
func (w *snapshotReader) stream(ctx context.Context, list []manifestFile, visit func(batch) error) error {
	var readers sync.WaitGroup
	defer readers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	batches, errs, started := make([]chan batch, len(list)), make([]error, len(list)), 0
	for i := range list {
		for ; started < min(i+parallelReads, len(list)); started++ {
			at := started
			batches[at] = make(chan batch, 1)
			readers.Go(func() {
				defer close(batches[at])
				errs[at] = w.send(ctx, list[at], batches[at])
			})
		}
		for b := range batches[i] {
			if err := visit(b); err != nil {
				return err
			}
		}
		if errs[i] != nil {
			return errs[i]
		}
	}
	return nil
}

// send reads a manifest. It joins small batches, so that it need not wait under a selective filter.
func (w *snapshotReader) send(ctx context.Context, m manifestFile, to chan<- batch) error {
	var next batch
	flush := func() error {
		select {
		case to <- next:
			next = batch{}
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if err := w.readManifest(ctx, &m, func(b batch) error {
		if next.add(b); next.files() < lake.BatchFiles/2 {
			return nil
		}
		return flush()
	}); err != nil {
		return err
	}
	return flush()
}
