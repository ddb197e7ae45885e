package bind

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/datum"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// Bounds of the parameter sets of one batch, whose values are part of its plan.
const (
	maxBatchSets  = 4096
	maxBatchBytes = 1 << 20
)

// Batcher combines the parameter sets of an UPDATE or DELETE into a few statements.
//
// The statement must read only its own table, and compare parameters for equality with columns that it does not assign.
// Sets that differ in those values change different rows, so their order does not matter.
type Batcher struct {
	bound   *Bound
	project *planner.Project
	scan    *planner.Scan
	// keys[i] must equal values[i], which has parameters and no columns.
	keys, values []planner.Expr
	// fixed and residual are the remaining conditions, without and with parameters respectively.
	fixed, residual []planner.Expr
	returning       *Returning
}

// Batcher returns nil if the statement's sets must run one by one.
func (s *Bound) Batcher() *Batcher {
	if b := s.batcher(); b != nil && b.returning == nil {
		return b
	}
	return nil
}

// batcher is Batcher, but accepts RETURNING.
func (s *Bound) batcher() *Batcher {
	var source planner.Node
	var assigned []int
	var returning *Returning
	switch b := s.Statement.(type) {
	case *Update:
		if len(b.Referenced) == 0 && !b.Check.ReadsTable() { // Referential actions may change the rows of later sets.
			source, assigned, returning = b.Source, b.Columns, b.Returning
		}
	case *Delete:
		if b.Referenced == 0 {
			source, returning = b.Source, b.Returning
		}
	}
	project, _ := source.(*planner.Project)
	if project == nil || readsStatementClock(project) || returning.dependsOnSet() {
		return nil
	}
	filter, _ := project.Input.(*planner.Filter)
	if filter == nil || planner.IsVolatile(filter.Predicate) || slices.ContainsFunc(project.Exprs, planner.IsVolatile) {
		return nil
	}
	b := &Batcher{bound: s, project: project, returning: returning}
	b.scan, _ = filter.Input.(*planner.Scan)
	if b.scan == nil {
		return nil
	}
	for _, condition := range planner.Conjuncts(filter.Predicate) {
		b.addCondition(condition, assigned)
	}
	if len(b.keys) == 0 {
		return nil
	}
	return b
}

func (b *Batcher) addCondition(condition planner.Expr, assigned []int) {
	if !planner.HasParams(condition) {
		b.fixed = append(b.fixed, condition)
		return
	}
	if equal, ok := condition.(*planner.Call); ok && equal.Func == "=" {
		width := len(b.scan.Projection)
		for i, key := range equal.Args {
			value, columns := equal.Args[1-i], planner.ColumnsOf(key, width)
			if !planner.HasParams(key) && len(columns) > 0 && len(planner.ColumnsOf(value, width)) == 0 && arrow.TypeEqual(key.Type(), value.Type()) &&
				sqltype.IsKey(key.Type()) && (assigned == nil || !b.scan.Table.MayChange(columns, assigned)) {
				b.keys, b.values = append(b.keys, key), append(b.values, value)
				return
			}
		}
	}
	b.residual = append(b.residual, condition)
}

// Next returns one statement without parameters that does the work of the first n sets. It stops
// before a set that repeats a key or has an invalid value, so n may be 0.
func (b *Batcher) Next(sets [][]*planner.Literal) (_ Statement, n int) {
	var rows [][]planner.Expr
	seen, size := map[string]bool{}, 0
	for _, set := range sets[:min(len(sets), maxBatchSets)] {
		row, key, err := b.row(set)
		if err != nil || seen[string(key)] || size > maxBatchBytes {
			break
		}
		seen[string(key)], rows = true, append(rows, row)
		size += rowBytes(row)
	}
	if len(rows) == 0 {
		return nil, 0
	}
	statement, err := b.statement(rows, false)
	if err != nil {
		return nil, 0
	}
	return statement, len(rows)
}

// statement returns the statement for some results of row. If numbered is set, each has one more value, with which the
// rows of the statement's Source end.
func (b *Batcher) statement(rows [][]planner.Expr, numbered bool) (Statement, error) {
	sets, err := constantRows(rows)
	if err != nil {
		return nil, err
	}
	clock := b.bound.clockOnly()
	scan, err := clock.node(b.scan)
	if err != nil {
		return nil, err
	}
	project := b.join(scan, sets, rows)
	if numbered {
		joined := project.Input.Schema()
		project.Exprs = append(project.Exprs, planner.ColumnOf(joined, joined.NumFields()-1))
		project.Names = append(slices.Clip(project.Names), "set")
	}
	var source planner.Node = project
	if numbered && b.returning != nil {
		source = &planner.Sort{Input: project, Keys: []planner.SortKey{{Column: len(project.Exprs) - 1}}, Limit: -1}
	}
	update, ok := b.bound.Statement.(*Update)
	if !ok {
		return &Delete{Table: b.scan.Table, Source: source, Returning: b.returning}, nil
	}
	out := &Update{Table: update.Table, Columns: update.Columns, Source: source, ForeignKeys: update.ForeignKeys, Check: update.Check, Returning: b.returning}
	return out, clock.rowChecks(&out.Check)
}

// constantRows returns a plan that yields rows of literals. It holds each column as one array, unless a value is nested
// itself, because the optimizer and the workers handle each literal of a plan separately.
func constantRows(rows [][]planner.Expr) (_ planner.Node, err error) {
	fields := make([]arrow.Field, len(rows[0]))
	for i, value := range rows[0] {
		fields[i] = arrow.Field{Name: fmt.Sprint("set", i), Type: value.Type(), Nullable: true}
	}
	if slices.ContainsFunc(fields, func(f arrow.Field) bool { return coltype.IsNested(f.Type) || f.Type.ID() == arrow.NULL }) {
		return &planner.Values{Fields: arrow.NewSchema(fields, nil), Rows: rows}, nil
	}
	arrays := make([]planner.Expr, len(fields))
	for i := range fields {
		arrays[i], err = arrayOfColumn(rows, i)
		if err != nil {
			return nil, err
		}
		fields[i].Type = arrays[i].Type()
	}
	values := &planner.Values{Fields: arrow.NewSchema(fields, nil), Rows: [][]planner.Expr{arrays}}
	elements := ir.Identity(&planner.Unnest{Input: values, Lists: len(arrays), Fanout: uint64(len(rows))})
	elements.Exprs, elements.Names = elements.Exprs[:len(arrays)], elements.Names[:len(arrays)] // without the position
	return elements, nil
}

// arrayOfColumn returns the literals of one column as an array.
func arrayOfColumn(rows [][]planner.Expr, column int) (*planner.Literal, error) {
	var packed []byte
	for _, row := range rows {
		v, err := exec.ConstVector(row[column].(*planner.Literal), 1)
		if err != nil {
			return nil, err
		}
		packed = datum.Pack(packed, vec.Widen(v), 0) // An array has no short decimals.
	}
	return &planner.Literal{Value: datum.PackedList(len(rows), packed), DataType: coltype.ArrayOf(rows[0][column].Type(), 1)}, nil
}

// clockOnly returns the substitution for policies, which have no other parameters than the time.
func (s *Bound) clockOnly() *substitution { return &substitution{zone: s.zone, now: s.now()} }

// dependsOnSet reports whether a clause, which may be nil, reads a parameter, the time or the state of the session.
func (r *Returning) dependsOnSet() bool {
	return r != nil && (slices.ContainsFunc(r.Exprs, planner.HasParams) || slices.ContainsFunc(r.Exprs, needsOrder))
}

// row returns a set's keys followed by its parameters, and the encoding of the keys.
func (b *Batcher) row(set []*planner.Literal) (row []planner.Expr, key []byte, err error) {
	arguments, err := b.bound.Arguments(set)
	if err != nil {
		return nil, nil, err
	}
	sub := &substitution{values: arguments[1:], zone: b.bound.zone, now: querybind.Clock{Now: arguments[querybind.ClockParam]}}
	for _, e := range b.values {
		if e, err = sub.expr(e); err != nil {
			return nil, nil, err
		}
		value, folded := e.(*planner.Literal)
		if !folded {
			value, err = ir.Evaluate(e)
		}
		if err == nil {
			key, err = catalog.AppendKeyValue(key, value.DataType, value.Value)
		}
		if err != nil {
			return nil, nil, err
		}
		row = append(row, value)
	}
	for _, value := range arguments {
		row = append(row, value)
	}
	return row, key, nil
}

func rowBytes(row []planner.Expr) (size int) {
	for _, value := range row {
		size += literalBytes(value.(*planner.Literal))
	}
	return size
}

func literalBytes(l *planner.Literal) int {
	const fixed = 16
	switch v := l.Value.(type) {
	case string:
		return fixed + len(v)
	case []byte:
		return fixed + len(v)
	}
	return fixed
}

// join returns the statement's source for a batch of parameter sets, which are given as a plan and as its rows.
func (b *Batcher) join(scan, sets planner.Node, rows [][]planner.Expr) *planner.Project {
	conditions := slices.Clone(b.fixed)
	for i, key := range b.keys { // These conditions let the scan use the table's keys and indexes.
		list := &planner.InList{Arg: key}
		for _, row := range rows {
			list.List = append(list.List, row[i].(*planner.Literal))
		}
		conditions = append(conditions, list)
	}
	stored := ir.Identity(&planner.Filter{Input: scan, Predicate: planner.And(conditions...)})
	join := &planner.Join{Kind: planner.InnerJoin, Left: stored, Right: sets}
	for i, key := range b.keys {
		join.On = append(join.On, planner.JoinKey{Left: len(stored.Exprs), Right: i})
		stored.Exprs, stored.Names = append(stored.Exprs, key), append(stored.Names, "key")
	}
	replace := b.bound.paramsAsColumns(join.Schema(), len(stored.Exprs)+len(b.keys))
	out := &planner.Project{Input: join, Names: b.project.Names}
	if residual, _ := ir.RebuildList(b.residual, replace); len(residual) > 0 { // replace never fails
		out.Input = &planner.Filter{Input: join, Predicate: planner.And(residual...)}
	}
	out.Exprs, _ = ir.RebuildList(b.project.Exprs, replace)
	return out
}

// paramsAsColumns returns a function that replaces the parameters of an expression by columns of a schema. The values of
// Arguments begin at the column first. The function never fails.
func (s *Bound) paramsAsColumns(schema *arrow.Schema, first int) func(planner.Expr) (planner.Expr, error) {
	return func(e planner.Expr) (planner.Expr, error) {
		return planner.ReplaceParams(e, func(p *planner.Param) (planner.Expr, error) {
			column := planner.ColumnOf(schema, first+p.Ordinal)
			if arrow.TypeEqual(column.DataType, p.DataType) {
				return column, nil
			}
			return typecheck.CastIn(s.zone, column, p.DataType), nil
		})
	}
}
