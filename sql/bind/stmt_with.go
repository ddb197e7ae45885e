package bind

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/planner"
	"skein/sqlstate"
)

// ModifyingWith is a statement whose WITH clause changes rows. Its steps run in order,
// read at one snapshot, and commit together.
type ModifyingWith struct {
	Steps []Step
	// Main is the index of the step that yields the statement's result.
	Main int
}

// Step is one part of a ModifyingWith.
type Step struct {
	// Statement is a *Query, *Insert, *Update, *Delete or *Merge.
	Statement Statement
	// Rows is the table that later steps scan for the result of this one, or nil. It is
	// marked as a system table, because only the gateway has its rows.
	Rows *catalog.Table
}

// Target returns the table that the step changes and its RETURNING clause. Both are nil
// for a query.
func (s Step) Target() (*catalog.Table, *Returning) {
	switch b := s.Statement.(type) {
	case *Insert:
		return b.Table, b.Returning
	case *Update:
		return b.Table, b.Returning
	case *Delete:
		return b.Table, b.Returning
	case *Merge:
		return b.Table, b.Returning
	}
	return nil, nil
}

func (*ModifyingWith) explainable() {}

func (w *ModifyingWith) substitute(s *substitution) (Statement, error) {
	out := &ModifyingWith{Steps: slices.Clone(w.Steps), Main: w.Main}
	for i, step := range w.Steps {
		var err error
		if out.Steps[i].Statement, err = step.Statement.substitute(s); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// withSteps collects the queries of a top-level WITH clause that changes rows.
type withSteps struct {
	clause *pgquery.WithClause
	bound  []*cte // each after those that it reads
	tables int    // result tables so far
}

// modifyingClause returns the WITH clause of a statement if it changes rows, else nil.
func modifyingClause(node any) *pgquery.WithClause {
	stmt, ok := node.(interface{ GetWithClause() *pgquery.WithClause })
	if !ok || !slices.ContainsFunc(stmt.GetWithClause().GetCtes(), func(n *pgquery.Node) bool {
		return n.GetCommonTableExpr().Ctequery.GetSelectStmt() == nil
	}) {
		return nil
	}
	if query, ok := node.(*pgquery.SelectStmt); ok && firstOperand(query).IntoClause != nil {
		return nil
	}
	return stmt.GetWithClause()
}

// modifyingWith binds a statement and its WITH clause, which changes rows.
func (b *binder) modifyingWith(n *pgquery.Node, clause *pgquery.WithClause) (*ModifyingWith, error) {
	b.steps.clause = clause
	restore, err := b.with(clause)
	defer restore()
	if err != nil {
		return nil, err
	}
	n = proto.CloneOf(n)
	rest := unwrap(n).(proto.Message).ProtoReflect()
	rest.Clear(rest.Descriptor().Fields().ByName("with_clause"))
	main, err := b.statement(n)
	if err != nil {
		return nil, err
	}
	var before, after []Step
	for _, c := range b.steps.bound {
		switch {
		case c.change != nil && c.references == 0: // as in PostgreSQL, it follows the main statement
			after = append(after, Step{Statement: c.step.Statement})
		case c.change != nil:
			before = append(before, c.step)
		case c.references > 1:
			before = append(before, b.materialize(c))
		}
	}
	return &ModifyingWith{Steps: slices.Concat(before, []Step{{Statement: main}}, after), Main: len(before)}, nil
}

// materialize makes a WITH query a step. All steps then see the same rows, even if the
// query has a LIMIT or calls a volatile function.
func (b *binder) materialize(c *cte) Step {
	query := &Query{Node: b.build.WithCTEs(c.common.Input), Schema: c.common.Input.Schema()}
	scan := b.steps.resultScan(c.name, query.Schema)
	c.common.Input = scan
	return Step{Statement: query, Rows: scan.Table}
}

// resultScan returns a scan of a new table for the result of a step.
func (w *withSteps) resultScan(name string, schema *arrow.Schema) *planner.Scan {
	w.tables++
	t := &catalog.Table{ID: catalog.TableID(math.MaxInt64 - w.tables), Schema: "with", Name: name, System: true}
	scan := &planner.Scan{Table: t, Alias: name}
	for i, f := range schema.Fields() {
		t.Columns = append(t.Columns, catalog.Column{Name: f.Name, Type: f.Type, Nullable: f.Nullable})
		scan.Projection = append(scan.Projection, i)
	}
	return scan
}

// modifyingQuery binds an INSERT, UPDATE, DELETE or MERGE in WITH. Without RETURNING,
// the output has no node.
func (b *binder) modifyingQuery(c *cte) (*output, error) {
	var err error
	if c.step.Statement, err = b.statement(c.change); err != nil {
		return nil, err
	}
	_, returning := c.step.Target()
	if returning == nil {
		return &output{}, nil
	}
	scan := b.steps.resultScan(c.name, returning.Schema)
	c.step.Rows = scan.Table
	out := &output{node: scan, fields: returning.Schema.Fields()}
	return out, b.renameFields(c, out.fields)
}

// checkReadable refuses a reference to a modifying WITH query that has no rows to read.
func (b *binder) checkReadable(c *cte, location int32) error {
	if c.change == nil {
		return nil
	}
	if c.state == cteBinding {
		return b.ErrorAt(sqlstate.InvalidRecursion, location, "the WITH query %q changes rows, so it cannot be recursive", c.name)
	}
	if err := b.bindCTE(c); err != nil || c.step.Rows != nil {
		return err
	}
	return b.ErrorAt(sqlstate.FeatureNotSupported, location, "the WITH query %q has no RETURNING clause, so it cannot be read", c.name)
}
