package operator

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/types/docpath"
)

// RowFetcher is a TableReader that can read further columns of rows that one of its scans has returned.
type RowFetcher interface {
	FetchRows(context.Context, RowRequest) error
}

// RowRequest names some rows of a tablet.
type RowRequest struct {
	Table   *catalog.Table
	Tablet  *catalog.Tablet
	Paths   []docpath.Path
	Columns []int    // as in Fetch
	IDs     []uint64 // ascending
	// Emit receives each row once, in any order. A batch has the columns and then the row id, and is valid during the call.
	Emit func(*columnar.Batch) error
}

// Fetch describes the stored columns that an operator appends to the rows of a table.
type Fetch struct {
	Table       *catalog.Table
	Paths       []docpath.Path
	Columns     []int // ordinals among the columns of the table, and then Paths
	Tablet, Row int   // the input columns that identify a row
}

// fetchOp appends stored columns to its input's rows, and keeps their order. It reads the whole input first, so that it
// visits each block once.
type fetchOp struct {
	Fetch
	input         Operator
	from          RowFetcher
	schema        *arrow.Schema
	acct          *mem.Account
	rows, fetched *rowstore.Store
	positions     []int32 // in fetched, by row; nil before the first Next
	at            int
	out           columnar.Batch
}

// NewFetch returns an operator that appends stored columns to a few distinct rows of a table.
func NewFetch(input Operator, fetch Fetch, from RowFetcher, env *Env) (_ Operator, err error) {
	fields := make([]arrow.Field, len(fetch.Columns))
	for i, ordinal := range fetch.Columns {
		if path := ordinal - len(fetch.Table.Columns); path >= 0 {
			fields[i] = arrow.Field{Type: fetch.Paths[path].Type(), Nullable: true}
			continue
		}
		c := fetch.Table.Columns[ordinal]
		fields[i] = arrow.Field{Name: c.Name, Type: catalog.PhysicalType(c.Type), Nullable: c.Nullable}
	}
	f := &fetchOp{Fetch: fetch, input: input, from: from, acct: OverflowAccount(env, "top-k")}
	f.schema = arrow.NewSchema(append(input.Schema().Fields(), fields...), nil)
	f.out.Cols = vec.ForSchema(f.schema)
	f.rows, err = rowstore.New(input.Schema(), f.acct)
	if err == nil {
		f.fetched, err = rowstore.New(arrow.NewSchema(fields, nil), f.acct)
	}
	if err != nil {
		f.acct.Close()
		return nil, err
	}
	return f, nil
}

func (f *fetchOp) Schema() *arrow.Schema { return f.schema }

func (f *fetchOp) Close() error {
	if f.rows == nil {
		return nil
	}
	f.rows, f.fetched = nil, nil
	f.acct.Close()
	return f.input.Close()
}

func (f *fetchOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for f.positions == nil {
		b, err := f.input.Next(ctx)
		if err == nil && b != nil {
			err = f.rows.Append(b.Cols, b.Sel, b.Len)
		} else if err == nil {
			err = f.fetchAll(ctx)
		}
		if err != nil {
			return nil, err
		}
	}
	if f.at == len(f.positions) {
		return nil, nil
	}
	part := rowstore.BatchRows(f.fetched.Cols, f.positions[f.at:rowstore.BatchEnd(f.rows.Cols, f.at, f.rows.Len())])
	f.rows.View(f.at, f.at+len(part), f.out.Cols[:len(f.rows.Cols)])
	f.fetched.Gather(part, f.out.Cols[len(f.rows.Cols):])
	f.out.Len, f.at = len(part), f.at+len(part)
	return &f.out, nil
}

// fetchAll reads the columns of all rows, tablet by tablet.
func (f *fetchOp) fetchAll(ctx context.Context) error {
	f.positions = make([]int32, f.rows.Len())
	tablets, ids := vec.BytesAs[uint64](f.rows.Cols[f.Tablet].Fixed()), vec.BytesAs[uint64](f.rows.Cols[f.Row].Fixed())
	order := vec.AppendRange(nil, 0, f.rows.Len())
	slices.SortFunc(order, func(a, b int32) int { return cmp.Or(cmp.Compare(tablets[a], tablets[b]), cmp.Compare(ids[a], ids[b])) })
	for len(order) > 0 {
		tablet := tablets[order[0]]
		var wanted []uint64
		for _, row := range order {
			if tablets[row] != tablet {
				break
			}
			wanted = append(wanted, ids[row])
		}
		if err := f.fetch(ctx, catalog.TabletID(tablet), wanted, order); err != nil {
			return err
		}
		order = order[len(wanted):]
	}
	return nil
}

// fetch reads the rows of one tablet. rows has the input row of each id.
func (f *fetchOp) fetch(ctx context.Context, id catalog.TabletID, ids []uint64, rows []int32) error {
	tablet, ok := f.Table.Tablet(id)
	if !ok {
		return execerr.Internalf("table %s has no tablet %d", f.Table.QualifiedName(), id)
	}
	before := f.fetched.Len()
	emit := func(b *columnar.Batch) error {
		found := columnar.Values[uint64](b.Cols[len(f.Columns)])
		for i, row := range vec.Rows(b.Sel, b.Len) {
			at, _ := slices.BinarySearch(ids, found[row])
			f.positions[rows[at]] = int32(f.fetched.Len() + i)
		}
		return f.fetched.Append(b.Cols[:len(f.Columns)], b.Sel, b.Len)
	}
	err := f.from.FetchRows(ctx, RowRequest{Table: f.Table, Tablet: tablet, Paths: f.Paths, Columns: f.Columns, IDs: ids, Emit: emit})
	if found := f.fetched.Len() - before; err == nil && found != len(ids) {
		return execerr.Internalf("tablet %d of table %s has %d rows for %d ids of its own scan", id, f.Table.QualifiedName(), found, len(ids))
	}
	return err
}
