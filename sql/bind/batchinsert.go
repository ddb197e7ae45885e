package bind

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/sqllex"
	"skein/planner"
	"skein/sql/internal/ir"
)

// InsertBatch is an INSERT of one row of VALUES that reads its parameters from columns. Its expressions are thus compiled
// once, and evaluated for many parameter sets at a time.
type InsertBatch struct {
	// Arguments has a column for each value of Bound.Arguments, in its physical type.
	Arguments *arrow.Schema
	// Row computes the table's columns from the Arguments.
	Row []*exec.Evaluator
	// Insert has no parameters and no Source. Its Conflict reads the Arguments after the columns of the proposed row.
	Insert *Insert
}

// InsertBatch returns nil for any other statement, and for one that needs its parameters as constants. The result is for
// one goroutine.
func (s *Bound) InsertBatch() *InsertBatch {
	insert, row := s.singleRow()
	if insert == nil || insert.Returning.dependsOnSet() || !drawsInOrder(row) {
		return nil
	}
	arguments := []arrow.Field{{Name: "now", Type: catalog.TimestampTZ, Nullable: true}}
	for i, dt := range s.Params {
		if dt.ID() == arrow.NULL {
			return nil
		}
		arguments = append(arguments, arrow.Field{Name: fmt.Sprint("$", i+1), Type: dt, Nullable: true})
	}
	batch := &InsertBatch{Arguments: physicalSchema(arguments), Insert: new(*insert)}
	batch.Insert.Source = nil
	var ok bool
	_, batch.Row, ok = s.overArguments(row, nil, arguments)
	if !ok || s.clockOnly().rowChecks(&batch.Insert.Check) != nil {
		return nil
	}
	if insert.Conflict != nil && insert.Conflict.Set != nil {
		batch.Insert.Conflict = s.conflictOverArguments(insert, arguments)
		if batch.Insert.Conflict == nil {
			return nil
		}
	}
	return batch
}

// singleRow returns nil unless the statement is an INSERT of one row of VALUES without a subquery.
func (s *Bound) singleRow() (*Insert, []planner.Expr) {
	insert, ok := s.Statement.(*Insert)
	if !ok {
		return nil, nil
	}
	values, ok := insert.Source.(*planner.Values)
	if !ok || len(values.Rows) != 1 {
		return nil, nil
	}
	return insert, values.Rows[0]
}

// conflictOverArguments returns the DO UPDATE of an InsertBatch, or nil if there can be none.
func (s *Bound) conflictOverArguments(insert *Insert, arguments []arrow.Field) *OnConflict {
	out, width := *insert.Conflict, len(insert.Table.Columns)
	exprs := slices.Clone(out.Set)
	if out.Where != nil {
		exprs = append(exprs, out.Where)
	}
	if slices.ContainsFunc(exprs, needsOrder) {
		return nil
	}
	columns := insert.Table.ArrowSchema().Fields()
	exprs, _, ok := s.overArguments(exprs, slices.Concat(columns, columns), arguments)
	if !ok || s.clockOnly().rowChecks(&out.VisibleCheck, &out.StoredCheck, &out.UpdatedCheck) != nil {
		return nil
	}
	out.Set = exprs[:width]
	if out.Where != nil {
		out.Where = exprs[width]
	}
	return &out
}

// overArguments rewrites expressions over some columns to read their parameters from further ones, and compiles them. It
// fails for statement_timestamp(), for clock_timestamp(), and for a function that takes only constants.
func (s *Bound) overArguments(exprs []planner.Expr, columns, arguments []arrow.Field) (_ []planner.Expr, compiled []*exec.Evaluator, ok bool) {
	if readsStatementClock(&planner.Values{Rows: [][]planner.Expr{exprs}}) || slices.ContainsFunc(exprs, readsWallClock) {
		return nil, nil, false
	}
	fields := slices.Concat(columns, arguments)
	exprs, _ = ir.RebuildList(exprs, s.paramsAsColumns(arrow.NewSchema(fields, nil), len(columns))) // The function never fails.
	schema := physicalSchema(fields)
	for _, e := range exprs {
		evaluator, err := exec.Compile(e, schema)
		if err != nil {
			return nil, nil, false
		}
		compiled = append(compiled, evaluator)
	}
	return exprs, compiled, true
}

// readsWallClock reports whether an expression calls clock_timestamp(). Programs use it to order the rows of their statements,
// but a batch computes many rows in one microsecond.
func readsWallClock(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(x planner.Expr) bool {
		call, ok := x.(*planner.Call)
		return ok && call.Func == "clock_timestamp"
	})
}

func physicalSchema(fields []arrow.Field) *arrow.Schema {
	physical := make([]arrow.Field, len(fields))
	for i, f := range fields {
		physical[i] = arrow.Field{Name: f.Name, Type: catalog.PhysicalType(f.Type), Nullable: true}
	}
	return arrow.NewSchema(physical, nil)
}

// orderedCall returns e if it is a call of a function that changes the session, or reads what other calls may change.
func orderedCall(e planner.Expr) *planner.Call {
	call, ok := e.(*planner.Call)
	if !ok || call.Func == "current_setting" { // Only set_config changes a setting.
		return nil
	}
	if bare := (&planner.Call{Func: call.Func}); !planner.NeedsSession(&planner.Values{Rows: [][]planner.Expr{{bare}}}) {
		return nil
	}
	return call
}

// needsOrder reports whether an expression has an orderedCall.
func needsOrder(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(x planner.Expr) bool { return orderedCall(x) != nil })
}

// drawsInOrder reports whether evaluating many rows column by column gives what evaluating them row by row does. The only
// orderedCall may be nextval, once for each sequence.
func drawsInOrder(row []planner.Expr) bool {
	drawn := map[string]bool{}
	disturbs := func(e planner.Expr) bool {
		call := orderedCall(e)
		if call == nil {
			return false
		}
		if call.Func != "nextval" {
			return true
		}
		sequence, known := sequenceName(call.Args[0])
		again := drawn[sequence]
		drawn[sequence] = true
		return again || !known
	}
	return !slices.ContainsFunc(row, func(e planner.Expr) bool { return planner.ContainsExpr(e, disturbs) })
}

// sequenceName returns the name in a constant argument of nextval. It omits the schema, which only one of two calls for
// the same sequence may have.
func sequenceName(argument planner.Expr) (name string, known bool) {
	literal, ok := argument.(*planner.Literal)
	if !ok {
		return "", false
	}
	text, _ := literal.Value.(string)
	parts := sqllex.SplitName(text)
	if len(parts) == 0 {
		return "", false
	}
	return parts[len(parts)-1], true
}
