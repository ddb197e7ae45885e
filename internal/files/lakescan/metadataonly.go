package lakescan

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/files/source"
	"skein/sqlstate"
)

// excluded reports whether the file's partition values fail a test.
func (f *File) excluded(tests []Test) bool {
	return slices.ContainsFunc(tests, func(t Test) bool {
		field := &f.scanner.Fields[t.Column]
		value, ok := f.layout.Constants[field.ID]
		return ok && !t.MayPass(constantBounds(field, value))
	})
}

// inMetadata reports whether the metadata and the position deletes determine the rows of some columns.
func (f *File) inMetadata(columns []int) bool {
	l := f.layout
	return l.Whole && l.Rows > 0 && len(l.Equalities) == 0 && !slices.ContainsFunc(columns, func(c int) bool {
		_, ok := l.Constants[f.scanner.Fields[c].ID]
		return !ok
	})
}

// fromMetadata returns the rows of a data file without opening it, or nil if the metadata does not determine them.
func (f *File) fromMetadata(ctx context.Context, o ReadOptions) (source.Batches, error) {
	s, l, rows := f.scanner, f.layout, &constantRows{ctx: ctx}
	if _, err := s.store.Resolve(f.file.URL); err != nil {
		return nil, err
	}
	if f.excluded(o.Tests) {
		return rows, nil
	}
	if !f.inMetadata(o.Columns) {
		return nil, nil
	}
	for _, c := range o.Columns {
		field := &s.Fields[c]
		v, err := l.Constants[field.ID].constant(catalog.PhysicalType(field.typ))
		if err != nil {
			return nil, sqlstate.New(sqlstate.CodeOf(err), "%s, column %q: %w", f.file.URL, field.Name, err)
		}
		rows.values = append(rows.values, *v)
	}
	account := s.budget.Account(memoryUser)
	defer account.Close()
	deleted, err := s.deletedPositions(ctx, f.file.URL, l.Rows, l, account)
	if err != nil {
		return nil, err
	}
	rows.left = l.Rows - int64(deleted.GetCardinality())
	return rows, nil
}

// constantRows repeats one row.
type constantRows struct {
	ctx    context.Context
	values []columnar.Vector
	left   int64
	batch  columnar.Batch
}

// Next implements source.Batches.
func (r *constantRows) Next() (*columnar.Batch, error) {
	if err := r.ctx.Err(); err != nil || r.left == 0 {
		return nil, err
	}
	r.batch = columnar.Batch{Len: int(min(r.left, columnar.BatchRows)), Cols: r.batch.Cols[:0]}
	r.left -= int64(r.batch.Len)
	for _, v := range r.values {
		v.Len = r.batch.Len
		r.batch.Cols = append(r.batch.Cols, &v)
	}
	return &r.batch, nil
}

// Close implements source.Batches.
func (r *constantRows) Close() error { return nil }
