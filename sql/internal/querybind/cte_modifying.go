package querybind

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sqlstate"
)

// withSteps collects the queries of a top-level WITH clause that changes rows, and the subqueries
// that lock rows.
type withSteps struct {
	clause     *pgquery.WithClause
	bindChange ChangeBinder
	bindLock   LockBinder
	binding    *cte   // the innermost WITH query that is being bound
	bound      []*cte // each follows the queries that it reads
	tables     int    // result tables so far
}

// ChangeBinder binds an INSERT, UPDATE, DELETE or MERGE in WITH. It returns the columns
// of the RETURNING clause, or nil without one.
type ChangeBinder func(*pgquery.Node) (*arrow.Schema, error)

// WithStep is a query that runs separately from the main statement. It has one of Lock, Change and Query.
type WithStep struct {
	Lock   *pgquery.SelectStmt // a query with a locking clause
	Change *pgquery.Node       // a statement that changes rows
	Query  planner.Node        // any other query
	Schema *arrow.Schema       // of Query
	Rows   *catalog.Table      // the table that later steps scan for the result, or nil
}

// EnterModifyingWith binds a top-level WITH clause that changes rows. Its queries are
// visible until restore is called.
func (b *WithBinder) EnterModifyingWith(clause *pgquery.WithClause, bindChange ChangeBinder) (restore func(), err error) {
	b.steps.clause, b.steps.bindChange = clause, bindChange
	return b.With(clause)
}

// WithSteps returns the steps that run before and after the main statement. Call it
// once, after the main statement is bound.
func (b *WithBinder) WithSteps() (before, after []WithStep) {
	for _, c := range b.steps.bound {
		switch {
		case !c.needed():
		case c.locks:
			before = append(before, WithStep{Lock: c.query, Rows: c.rows})
		case c.change != nil && c.references == 0: // as in PostgreSQL, it follows the main statement
			after = append(after, WithStep{Change: c.change})
		case c.change != nil:
			before = append(before, WithStep{Change: c.change, Rows: c.rows})
		case c.references > 1:
			before = append(before, b.materialize(c))
		}
	}
	return before, after
}

// materialize makes a WITH query a step. All steps then see the same rows, even if the
// query has a LIMIT or calls a volatile function.
func (b *WithBinder) materialize(c *cte) WithStep {
	step := WithStep{Query: b.build.WithCTEs(c.common.Input), Schema: c.common.Input.Schema()}
	scan := b.steps.resultScan(c.name, step.Schema)
	c.common.Input = scan
	step.Rows = scan.Table
	return step
}

// stepSchema is the schema of the tables that hold the results of steps.
const stepSchema = "with"

// resultScan returns a scan of a new table for the result of a step.
func (w *withSteps) resultScan(name string, schema *arrow.Schema) *planner.Scan {
	w.tables++
	t := &catalog.Table{ID: catalog.TableID(math.MaxInt64 - w.tables), Schema: stepSchema, Name: name, System: true}
	for _, f := range schema.Fields() {
		t.Columns = append(t.Columns, catalog.Column{Name: f.Name, Type: f.Type, Nullable: f.Nullable})
	}
	return scanResult(t).Node.(*planner.Scan)
}

// scanResult returns a query of all columns of a step's result.
func scanResult(t *catalog.Table) *Output {
	scan := &planner.Scan{Table: t, Alias: t.Name}
	out := &Output{Node: scan}
	for i, c := range t.Columns {
		scan.Projection = append(scan.Projection, i)
		out.Fields = append(out.Fields, arrow.Field{Name: c.Name, Type: c.Type, Nullable: c.Nullable})
	}
	return out
}

// modifyingQuery binds an INSERT, UPDATE, DELETE or MERGE in WITH. Without RETURNING,
// the output has no node.
func (b *WithBinder) modifyingQuery(c *cte) (*Output, error) {
	returning, err := b.steps.bindChange(c.change)
	if err != nil {
		return nil, err
	}
	if returning == nil {
		return &Output{}, nil
	}
	scan := b.steps.resultScan(c.name, returning)
	c.rows = scan.Table
	out := &Output{Node: scan, Fields: returning.Fields()}
	return out, b.renameFields(c, out.Fields)
}

// checkReadable refuses a reference to a modifying WITH query that has no rows to read.
func (b *WithBinder) checkReadable(c *cte, location int32) error {
	if c.change == nil {
		return nil
	}
	if c.state == cteBinding {
		return b.ErrorAt(sqlstate.InvalidRecursion, location, "the WITH query %q changes rows, so it cannot be recursive", c.name)
	}
	if err := b.bindCTE(c); err != nil || c.rows != nil {
		return err
	}
	return b.ErrorAt(sqlstate.FeatureNotSupported, location, "the WITH query %q has no RETURNING clause, so it cannot be read", c.name)
}

// readsStep reports whether a tree scans the result of a step.
func readsStep(n planner.Node) bool {
	scan, ok := n.(*planner.Scan)
	return ok && scan.Table.System && scan.Table.Schema == stepSchema || slices.ContainsFunc(n.Inputs(), readsStep)
}
