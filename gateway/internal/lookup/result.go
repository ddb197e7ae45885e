package lookup

import (
	"bytes"
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/planner"
)

// Fetched returns the scan's output for a worker's response, or nil if that has no row.
func (p *Plan) Fetched(tablet catalog.TabletID, response *pb.LookupResponse) (*columnar.Batch, error) {
	if len(response.GetRow()) == 0 {
		return nil, nil
	}
	types := make([]arrow.DataType, 0, len(p.scan.Projection))
	for _, c := range p.scan.Projection {
		if c >= 0 {
			types = append(types, p.Table.Columns[c].Type)
		}
	}
	row, err := flightproto.DecodeRows(response.GetRow(), types)
	if err != nil || len(types) == len(p.scan.Projection) {
		return row, err
	}
	return p.withID(row.Cols, tablet, response.GetRowId()), nil
}

// Output returns the scan's output for a row that has all columns of the table.
func (p *Plan) Output(row *columnar.Batch, tablet catalog.TabletID, id uint64) *columnar.Batch {
	return p.withID(pick(row.Cols, p.Columns()), tablet, id)
}

// withID adds the hidden columns of the scan to its stored ones.
func (p *Plan) withID(stored []*columnar.Vector, tablet catalog.TabletID, id uint64) *columnar.Batch {
	row := &columnar.Batch{Len: 1, Cols: make([]*columnar.Vector, len(p.scan.Projection))}
	for i, c := range p.scan.Projection {
		switch c {
		case planner.TabletColumn:
			row.Cols[i] = bigint(uint64(tablet))
		case planner.RowIDColumn:
			row.Cols[i] = bigint(id)
		default:
			row.Cols[i], stored = stored[0], stored[1:]
		}
	}
	return row
}

func bigint(n uint64) *columnar.Vector {
	return &columnar.Vector{Type: catalog.BigInt, Len: 1, Data: columnar.Bytes([]uint64{n})}
}

// Buffered returns the scan's output if the row is among a transaction's buffered rows, and otherwise nil.
func (p *Plan) Buffered(own *pb.Uncommitted) (*columnar.Batch, error) {
	if len(own.GetBuffered()) == 0 {
		return nil, nil
	}
	rows, err := flightproto.DecodeTableRows(own.GetBuffered(), p.Table)
	if err != nil {
		return nil, err
	}
	keyColumns := pick(rows.Cols, p.Table.PrimaryKey)
	var key []byte
	for at := range rows.Len {
		if key = catalog.AppendKey(key[:0], keyColumns, at); bytes.Equal(key, p.Key) {
			return (&columnar.Batch{Cols: pick(rows.Cols, p.scan.Projection), Len: rows.Len, Sel: []int32{int32(at)}}).Clone(), nil
		}
	}
	return nil, nil
}

func pick[T int | uint32](columns []*columnar.Vector, ordinals []T) []*columnar.Vector {
	picked := make([]*columnar.Vector, len(ordinals))
	for i, at := range ordinals {
		picked[i] = columns[at]
	}
	return picked
}

// Result returns an operator with the query's result, given the scan's output, which may be nil. budget is called only if
// there is something to compute. The caller closes the operator.
func (p *Plan) Result(ctx context.Context, row *columnar.Batch, budget func() *exec.Budget) (exec.Operator, error) {
	if picked, ok := p.picks(p.root, row); ok {
		return &oneRow{node: p.root, row: picked}, nil
	}
	operators := p.operators(p.root)
	if p.bind != nil {
		var err error
		if operators, err = planner.BindOperators(operators, p.bind); err != nil {
			return nil, err
		}
	}
	return exec.Build(ctx, operators, &exec.Env{Tables: &oneRow{node: p.scan, row: row}, Parallelism: 1, Budget: budget()})
}

// picks returns the output of a tree that only picks columns of the scan. It reports false for other trees.
func (p *Plan) picks(n planner.Node, row *columnar.Batch) (_ *columnar.Batch, ok bool) {
	project, ok := n.(*planner.Project)
	if !ok {
		return row, n == p.scan && p.exact
	}
	ordinals := make([]int, len(project.Exprs))
	for i, e := range project.Exprs {
		column, ok := e.(*planner.Column)
		if !ok {
			return nil, false
		}
		ordinals[i] = column.Index
	}
	if row, ok = p.picks(project.Input, row); row == nil {
		return nil, ok
	}
	return &columnar.Batch{Cols: pick(row.Cols, ordinals), Len: row.Len}, ok
}

// operators returns the program of a tree.
func (p *Plan) operators(n planner.Node) []planner.Operator {
	switch n := n.(type) {
	case *planner.Project:
		return append(p.operators(n.Input), &planner.ProjectOp{Exprs: n.Exprs, Schema: n.Schema()})
	case *planner.Filter:
		return append(p.operators(n.Input), &planner.FilterOp{Predicate: n.Predicate})
	case *planner.Limit:
		return append(p.operators(n.Input), &planner.LimitOp{Limit: n.Limit, Offset: n.Offset})
	}
	scan := &planner.TabletScan{Table: p.Table, Projection: p.scan.Projection}
	if !p.exact {
		scan.Filter = p.scan.Filter
	}
	return []planner.Operator{scan}
}

// oneRow is the output of a node that has at most one row. It is also the exec.TableReader that returns itself.
type oneRow struct {
	node   planner.Node
	row    *columnar.Batch
	schema *arrow.Schema
}

func (o *oneRow) OpenScan(context.Context, *planner.TabletScan, int) ([]exec.Operator, error) {
	return []exec.Operator{o}, nil
}

func (o *oneRow) Schema() *arrow.Schema {
	if o.schema == nil {
		o.schema = flightproto.PhysicalSchema(o.node.Schema())
	}
	return o.schema
}

func (o *oneRow) Next(context.Context) (row *columnar.Batch, _ error) {
	row, o.row = o.row, nil
	return row, nil
}

func (o *oneRow) Close() error { return nil }
