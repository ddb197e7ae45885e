package sorting

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// bucketReader sorts and emits buckets, one after another in the same memory. A bucket that
// exceeds the budget overflows to mapped files.
type bucketReader struct {
	set    *bucketSet
	acct   *mem.Account
	store  *rowstore.Store
	sorter rowSorter
	rest   []int32 // the rows that are left to emit

	grouper *hashing.Grouper // made on demand
	groups  []int32          // by row
	view    columnar.Batch
}

func (s *bucketSet) newReader() (_ *bucketReader, err error) {
	r := &bucketReader{set: s, acct: operator.OverflowAccount(s.env, "sort")}
	r.sorter.acct = r.acct
	r.sorter.coder, err = NewKeyEncoder(s.schema, s.keys)
	if err != nil {
		return nil, err
	}
	r.store, err = newStore(s.schema, s.keys, r.acct)
	return r, err
}

// close accepts a nil receiver.
func (r *bucketReader) close() {
	if r != nil && r.acct != nil {
		r.acct.Close()
		*r = bucketReader{}
	}
}

// load copies a bucket and sorts it.
func (r *bucketReader) load(ctx context.Context, bucket int) error {
	r.store.Reset()
	if err := r.set.copyBucket(ctx, bucket, r.store); err != nil {
		return err
	}
	keys := r.set.keys
	var groups []int32
	if grouped := keys[:r.set.grouped]; r.set.hashed && slices.ContainsFunc(grouped, r.isWide) {
		if err := r.group(ctx, columnsOf(grouped)); err == nil {
			groups, keys = r.groups, keys[len(grouped):]
		} else if !mem.IsOutOfMemory(err) {
			return err
		}
	}
	err := r.sorter.sort(ctx, r.store, groups, keys)
	r.rest = r.sorter.order
	return err
}

// isWide reports whether numbering the values of a key costs less than sorting by them.
func (r *bucketReader) isWide(key planner.SortKey) bool {
	col := r.store.Cols[key.Column]
	return !col.HasDictionary() && col.Width() == 0
}

// group numbers the rows by their values in some columns.
func (r *bucketReader) group(ctx context.Context, columns []int) (err error) {
	if r.grouper == nil {
		r.grouper, err = hashing.NewGrouper(r.set.schema, columns, r.acct)
		if err != nil {
			return err
		}
		r.view.Cols = vec.ForSchema(r.set.schema)
	}
	r.grouper.Clear()
	if err := resize(r.acct, &r.groups, r.store.Len()); err != nil {
		return err
	}
	for lo := 0; lo < r.store.Len(); lo += r.view.Len {
		r.view.Len = rowstore.BatchEnd(r.store.Cols, lo, r.store.Len()) - lo
		for _, c := range columns {
			r.store.Cols[c].View(lo, lo+r.view.Len, r.view.Cols[c])
		}
		ids, err := r.grouper.Assign(&r.view, func(int) error { return execerr.Canceled(ctx) })
		if err != nil {
			return err
		}
		copy(r.groups[lo:], ids)
	}
	return nil
}

// emit fills out with the next rows of the bucket. It reports false if none are left.
func (r *bucketReader) emit(out *columnar.Batch) bool {
	if len(r.rest) == 0 {
		return false
	}
	if out.Cols == nil {
		out.Cols = vec.ForSchema(r.set.schema)
	}
	rows := rowstore.BatchRows(r.store.Cols, r.rest)
	r.store.Gather(rows, out.Cols)
	out.Len, r.rest = len(rows), r.rest[len(rows):]
	return true
}
