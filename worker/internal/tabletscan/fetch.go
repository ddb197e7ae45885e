package tabletscan

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/internal/base/usage"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/storage"
)

// Fetch implements operator.RowFetcher for a tablet that the query has pinned. It fills in the options but DefaultOf.
func Fetch(ctx context.Context, want operator.RowRequest, options storage.ScanOptions, store Store, open opener) error {
	options.Table, options.Columns, options.Rows, options.RowIDs, options.Parallelism = want.Table, want.Columns, want.IDs, true, 1
	options.Paths = want.Paths
	sources, err := open(ctx, want.Tablet, options)
	if err != nil {
		return err
	}
	for _, source := range sources {
		if scanner, ok := source.(*storage.Scanner); ok {
			scanner.ReadLate()
		}
		for {
			usage.Yield(ctx)
			batch, err := nextAmong(ctx, source, want.IDs)
			if err != nil {
				return store.Failed(want.Tablet.ID, err)
			}
			if err := options.Meter.Exceeded(); err != nil {
				return err
			}
			if batch == nil {
				break
			}
			if err := want.Emit(batch); err != nil {
				return err
			}
		}
	}
	return nil
}

// nextAmong returns the next rows of a source whose last column has one of some ascending ids, or nil at the end.
func nextAmong(ctx context.Context, source Source, ids []uint64) (*columnar.Batch, error) {
	for {
		in, err := source.Next(ctx)
		if in == nil || err != nil {
			return nil, err
		}
		stored := len(in.Cols) - 1
		out := &columnar.Batch{Cols: in.Cols, Len: in.Len}
		out.Sel = rowsAmong(columnar.Values[uint64](in.Cols[stored]), vec.Rows(in.Sel, in.Len), ids)
		if out.Sel == nil {
			continue
		}
		scanner, fillsLate := source.(*storage.Scanner)
		for c := 0; fillsLate && c < stored && err == nil; c++ {
			err = scanner.Read(c, out.Sel)
		}
		return out, err
	}
}

// rowsAmong returns those of some rows whose ids are wanted. wanted ascends, but the ids of a sorted run do not.
func rowsAmong(ids []uint64, rows []int32, wanted []uint64) (found []int32) {
	at := 0 // the first wanted id that is not below the row's
	for _, row := range rows {
		id := ids[row]
		if at > 0 && wanted[at-1] >= id || at < len(wanted) && wanted[at] < id {
			at, _ = slices.BinarySearch(wanted, id)
		}
		if at < len(wanted) && wanted[at] == id {
			found = append(found, row)
		}
	}
	return found
}
