// Package systemscan reads the system tables of one query, and only the rows that its filters and joins can use.
//
// It performs a semi-join reduction before the plan runs. The scan that visits the fewest objects is read first, and the
// keys of its rows restrict the scans that it is joined with. The plan stays as it is, so neither its join order nor its
// build sides decide what is read.
package systemscan

import (
	"context"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/valueset"
	"skein/gateway/system"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/types/datum"
	"skein/planner"
)

// Reader serves the scans of one execution of a plan. It is safe for concurrent use.
type Reader struct {
	// Plan has the operators that are built, with the values of the parameters. If it is nil, tables are read whole.
	Plan *planner.Plan
	// State returns what the rows of a table are computed from.
	State func(context.Context, *catalog.Table) (*system.State, error)
	// Budget bounds the values that filters compute.
	Budget *exec.Budget

	mu   sync.Mutex
	read map[*planner.TabletScan]*heldBatch // nil before the reduction
}

// Open returns the rows of a scan.
func (r *Reader) Open(ctx context.Context, op *planner.TabletScan) (exec.Operator, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.read == nil && r.Plan != nil {
		r.read = map[*planner.TabletScan]*heldBatch{}
		if err := r.reduce(ctx, newJoinGraph(r.Plan)); err != nil {
			return nil, err
		}
	}
	if rows, ok := r.read[op]; ok {
		delete(r.read, op)
		return rows, nil
	}
	scan, err := r.newScan(ctx, op)
	if err != nil {
		return nil, err
	}
	rows, err := scan.Read(op.Projection)
	return &heldBatch{schema: Schema(op), batch: rows}, err
}

// Schema returns the physical schema of a scan.
func Schema(op *planner.TabletScan) *arrow.Schema {
	fields := make([]arrow.Field, len(op.Projection))
	for i, c := range op.Projection {
		column := &op.Table.Columns[c]
		fields[i] = arrow.Field{Name: column.Name, Type: catalog.PhysicalType(column.Type), Nullable: column.Nullable}
	}
	return arrow.NewSchema(fields, nil)
}

// newScan returns a scan that its own filter restricts.
func (r *Reader) newScan(ctx context.Context, op *planner.TabletScan) (*system.Scan, error) {
	state, err := r.State(ctx, op.Table)
	if err != nil {
		return nil, err
	}
	scan, err := system.NewScan(op.Table, state)
	if err != nil || r.Plan == nil {
		return scan, err
	}
	for _, cond := range planner.Conjuncts(op.Filter) {
		for _, at := range planner.ColumnsOf(cond, len(op.Projection)) {
			if system.LooksUp(op.Table, op.Projection[at]) {
				scan.Restrict(op.Projection[at], accepted(cond, at))
			}
		}
	}
	return scan, nil
}

// pendingScan is a scan that waits for the keys of others.
type pendingScan struct {
	*system.Scan
	stream *stream
	op     *planner.TabletScan
	keys   []columnKeys
	// exceeds is a limit that the scan is known not to be within, or 0.
	exceeds int
}

type columnKeys struct {
	column int // of the projection
	values *valueset.Set
}

// reduce reads the scans of a graph. Each step keeps the result of the query over the rows that the earlier steps have left.
func (r *Reader) reduce(ctx context.Context, g *joinGraph) error {
	var pending []*pendingScan
	for _, s := range g.scans {
		op := s.op.(*planner.TabletScan)
		scan, err := r.newScan(ctx, op)
		if err != nil {
			return err
		}
		pending = append(pending, &pendingScan{Scan: scan, stream: s, op: op})
	}
	for _, s := range g.constants {
		if rows, ok := r.constantRows(ctx, s); ok {
			publish(s.edges, rows, pending)
		}
	}
	for len(pending) > 0 {
		at := cheapest(pending)
		next := pending[at]
		pending = slices.Delete(pending, at, at+1)
		rows, err := next.Read(next.op.Projection)
		if err != nil {
			return err
		}
		held := &heldBatch{schema: Schema(next.op), batch: rows}
		for _, k := range next.keys {
			k.keep(rows)
		}
		held.exact = r.filter(ctx, held, next.op.Filter)
		if err := ctx.Err(); err != nil {
			return err
		}
		publish(next.stream.edges, rows, pending)
		r.read[next.op] = held
	}
	return nil
}

// cheapest returns the position of the scan to read next. Among similar ones, a scan with a filter is the more selective.
func cheapest(pending []*pendingScan) int {
	for limit := 2; len(pending) > 1; limit *= 4 {
		best := -1
		for i, p := range pending {
			switch {
			case limit <= p.exceeds || best >= 0 && p.op.Filter == nil:
			case !p.Within(limit):
				p.exceeds = limit
			case p.op.Filter != nil:
				return i
			default:
				best = i
			}
		}
		if best >= 0 {
			return best
		}
	}
	return 0
}

// publish restricts the pending scans to the keys of some rows.
func publish(edges []edge, rows *columnar.Batch, pending []*pendingScan) {
	keys := map[int]*valueset.Set{}
	for _, e := range edges {
		at := slices.IndexFunc(pending, func(p *pendingScan) bool { return p.stream == e.to.stream })
		if at < 0 {
			continue
		}
		p, v := pending[at], rows.Cols[e.from]
		column := p.op.Projection[e.to.column]
		if !system.LooksUp(p.op.Table, column) && (rows.Rows() > 0 || e.nulls != neverMatch) {
			continue
		}
		selected := vec.Rows(rows.Sel, rows.Len)
		if e.nulls == matchAll && slices.ContainsFunc(selected, func(row int32) bool { return v.IsNull(int(row)) }) {
			continue
		}
		if keys[e.from] == nil {
			keys[e.from] = new(valueset.Set)
			for _, row := range selected {
				keys[e.from].Add(datum.At(v, int(row)))
			}
		}
		p.Restrict(column, keys[e.from])
		p.keys, p.exceeds = append(p.keys, columnKeys{e.to.column, keys[e.from]}), 0
	}
}

// keep drops the rows with other keys, which a scan returns if they have the same owner as a wanted row.
func (k columnKeys) keep(rows *columnar.Batch) {
	v, kept := rows.Cols[k.column], make([]int32, 0, rows.Rows())
	for _, row := range vec.Rows(rows.Sel, rows.Len) {
		has := false
		switch value := datum.At(v, int(row)).(type) {
		case int64:
			has = k.values.HasNumber(value)
		case string:
			has = k.values.HasText(value)
		}
		if has {
			kept = append(kept, row)
		}
	}
	rows.Sel = kept
}

// filter applies a scan's filter to its rows, and reports whether it has. A filter that is volatile or fails is left to
// the plan, which may never read that far.
func (r *Reader) filter(ctx context.Context, held *heldBatch, filter planner.Expr) bool {
	if filter == nil || isVolatile(filter) {
		return false
	}
	// The rows carry their positions, because an operator may return them in other batches.
	rows := *held.batch
	positions := &columnar.Vector{Type: catalog.Integer, Len: rows.Len, Data: columnar.Bytes(vec.Rows(nil, rows.Len))}
	rows.Cols = append(slices.Clip(rows.Cols), positions)
	schema := arrow.NewSchema(append(held.schema.Fields(), arrow.Field{Type: positions.Type}), nil)
	op, err := operator.NewFilter(operator.NewSplit(&heldBatch{schema: schema, batch: &rows}), filter, r.Budget)
	if err != nil {
		return false
	}
	defer op.Close()
	for kept := []int32{}; ; {
		b, err := op.Next(ctx)
		if err != nil {
			return false
		}
		if b == nil {
			held.batch.Sel = kept
			return true
		}
		for _, row := range vec.Rows(b.Sel, b.Len) {
			kept = append(kept, columnar.Values[int32](b.Cols[len(b.Cols)-1])[row])
		}
	}
}

// maxConstantBytes bounds the constant rows that restrict a scan.
const maxConstantBytes = 256 << 10

// constantRows evaluates the keys of a constant stream. It reports false if there are too many, or for an error, which
// is the plan's to raise.
func (r *Reader) constantRows(ctx context.Context, s *stream) (*columnar.Batch, bool) {
	op, err := exec.Build(ctx, s.program(nil), &exec.Env{Parallelism: 1, Budget: r.Budget})
	if err != nil {
		return nil, false
	}
	defer op.Close()
	builders := map[int]*columnar.Builder{}
	for _, e := range s.edges {
		builders[e.from], err = columnar.NewBuilder(op.Schema().Field(e.from).Type)
		if err != nil {
			return nil, false
		}
	}
	rows := &columnar.Batch{Cols: make([]*columnar.Vector, op.Schema().NumFields())}
	for {
		b, err := op.Next(ctx)
		if b == nil || err != nil {
			for column, builder := range builders {
				rows.Cols[column] = builder.Finish()
			}
			return rows, err == nil
		}
		rows.Len += b.Rows()
		for column, builder := range builders {
			if builder.AppendVector(b.Cols[column], vec.Rows(b.Sel, b.Len)) != nil || builder.Size() > maxConstantBytes {
				return nil, false
			}
		}
	}
}

// heldBatch is an operator over a batch that is in memory already.
type heldBatch struct {
	schema *arrow.Schema
	batch  *columnar.Batch // nil once it is emitted
	exact  bool
}

func (h *heldBatch) Schema() *arrow.Schema { return h.schema }

// Exact reports whether all rows have passed the scan's filter.
func (h *heldBatch) Exact() bool { return h.exact }

func (h *heldBatch) Next(ctx context.Context) (*columnar.Batch, error) {
	b := h.batch
	h.batch = nil
	if b != nil && b.Rows() == 0 {
		b = nil
	}
	return b, ctx.Err()
}

func (h *heldBatch) Close() error { return nil }
