package bind

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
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
}

// Batcher returns nil if the statement's sets must run one by one.
func (s *Bound) Batcher() *Batcher {
	var source planner.Node
	var assigned []int
	switch b := s.Statement.(type) {
	case *Update:
		if assigned = b.Columns; b.Returning == nil && len(b.Referenced) == 0 && !b.Check.ReadsTable() { // Referential actions may change the rows of later sets.
			source = b.Source
		}
	case *Delete:
		if b.Returning == nil && b.Referenced == 0 {
			source = b.Source
		}
	}
	project, _ := source.(*planner.Project)
	if project == nil || readsStatementClock(project) {
		return nil
	}
	filter, _ := project.Input.(*planner.Filter)
	if filter == nil || planner.IsVolatile(filter.Predicate) || slices.ContainsFunc(project.Exprs, planner.IsVolatile) {
		return nil
	}
	b := &Batcher{bound: s, project: project}
	if b.scan, _ = filter.Input.(*planner.Scan); b.scan == nil {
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
	rows, seen, size := &planner.Values{}, map[string]bool{}, 0
	for _, set := range sets[:min(len(sets), maxBatchSets)] {
		row, key, err := b.row(set)
		if err != nil || seen[string(key)] || size > maxBatchBytes {
			break
		}
		seen[string(key)], rows.Rows = true, append(rows.Rows, row)
		for _, value := range row {
			size += literalBytes(value.(*planner.Literal))
		}
	}
	if len(rows.Rows) == 0 {
		return nil, 0
	}
	fields := make([]arrow.Field, len(rows.Rows[0]))
	for i, value := range rows.Rows[0] {
		fields[i] = arrow.Field{Name: fmt.Sprint("set", i), Type: value.Type(), Nullable: true}
	}
	rows.Fields = arrow.NewSchema(fields, nil)
	clock := &substitution{zone: b.bound.zone, now: b.bound.now()} // Policies have no other parameters.
	scan, err := clock.node(b.scan)
	if err != nil {
		return nil, 0
	}
	source := b.join(scan, rows)
	if update, ok := b.bound.Statement.(*Update); ok {
		out := &Update{Table: update.Table, Columns: update.Columns, Source: source, ForeignKeys: update.ForeignKeys, Check: update.Check}
		if clock.rowChecks(&out.Check) != nil {
			return nil, 0
		}
		return out, len(rows.Rows)
	}
	return &Delete{Table: b.scan.Table, Source: source}, len(rows.Rows)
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
		value, err := ir.Evaluate(e)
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

// join returns the statement's source for a batch of parameter sets, which are given as rows.
func (b *Batcher) join(scan planner.Node, rows *planner.Values) planner.Node {
	conditions := slices.Clone(b.fixed)
	for i, key := range b.keys { // These conditions let the scan use the table's keys and indexes.
		list := &planner.InList{Arg: key}
		for _, row := range rows.Rows {
			list.List = append(list.List, row[i].(*planner.Literal))
		}
		conditions = append(conditions, list)
	}
	stored := ir.Identity(&planner.Filter{Input: scan, Predicate: planner.And(conditions...)})
	join := &planner.Join{Kind: planner.InnerJoin, Left: stored, Right: rows}
	for i, key := range b.keys {
		join.On = append(join.On, planner.JoinKey{Left: len(stored.Exprs), Right: i})
		stored.Exprs, stored.Names = append(stored.Exprs, key), append(stored.Names, "key")
	}
	schema, parameters := join.Schema(), len(stored.Exprs)+len(b.keys)
	var replace func(planner.Expr) (planner.Expr, error)
	replace = func(e planner.Expr) (planner.Expr, error) {
		p, ok := e.(*planner.Param)
		if !ok {
			return planner.RebuildExpr(e, replace)
		}
		column := planner.ColumnOf(schema, parameters+p.Ordinal)
		if arrow.TypeEqual(column.DataType, p.DataType) {
			return column, nil
		}
		return typecheck.CastIn(b.bound.zone, column, p.DataType), nil
	}
	out := &planner.Project{Input: join, Names: b.project.Names}
	if residual, _ := ir.RebuildList(b.residual, replace); len(residual) > 0 { // replace never fails
		out.Input = &planner.Filter{Input: join, Predicate: planner.And(residual...)}
	}
	out.Exprs, _ = ir.RebuildList(b.project.Exprs, replace)
	return out
}
