package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/sql/internal/querybind"
)

// ModifyingWith is a statement whose WITH clause changes rows, or whose subqueries lock rows. Its
// steps run in order, read at one snapshot, and commit together.
type ModifyingWith struct {
	Steps []Step
	// Main is the index of the step that yields the statement's result.
	Main int
}

// Step is one part of a ModifyingWith.
type Step struct {
	// Statement is a *Query, *LockRows, *Insert, *Update, *Delete or *Merge. See also CreateTableAs.Steps.
	Statement Statement
	// Rows is the table that later steps scan for the result of this one, or nil. It is
	// marked as a system table, because only the gateway has its rows.
	Rows *catalog.Table
}

// Target returns the table that the step changes and its RETURNING clause. Both are nil
// for a query, even one that locks rows.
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
		out.Steps[i].Statement, err = step.Statement.substitute(s)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// mayHaveSteps reports whether a statement is a query or changes rows.
func mayHaveSteps(node any) bool {
	if query, ok := node.(*pgquery.SelectStmt); ok {
		return firstOperand(query).IntoClause == nil
	}
	_, ok := node.(hasWithClause)
	return ok
}

type hasWithClause interface{ GetWithClause() *pgquery.WithClause }

// withSteps binds a statement for which mayHaveSteps holds. The result is a *ModifyingWith if the statement has steps.
func (b *binder) withSteps(n *pgquery.Node) (Statement, error) {
	b.allowLocks()
	clause := unwrap(n).(hasWithClause).GetWithClause()
	if changesRows(clause) {
		return b.modifyingWith(n, clause, b.statement)
	}
	main, err := b.statement(n)
	if err != nil || len(b.locks) == 0 {
		return main, err
	}
	if all := b.around(main, nil); len(all.Steps) > 1 {
		return all, nil
	}
	return main, nil
}

// changesRows reports whether a WITH clause, which may be nil, has a statement that changes rows.
func changesRows(clause *pgquery.WithClause) bool {
	return slices.ContainsFunc(clause.GetCtes(), func(n *pgquery.Node) bool { return n.GetCommonTableExpr().Ctequery.GetSelectStmt() == nil })
}

// modifyingWith binds a statement and its WITH clause, which changes rows. bindMain gets the statement without that clause.
func (b *binder) modifyingWith(n *pgquery.Node, clause *pgquery.WithClause, bindMain func(*pgquery.Node) (Statement, error)) (*ModifyingWith, error) {
	changes := map[*pgquery.Node]Statement{}
	restore, err := b.CTEs.EnterModifyingWith(clause, func(change *pgquery.Node) (*arrow.Schema, error) {
		bound, err := b.statement(change)
		if err != nil {
			return nil, err
		}
		changes[change] = bound
		if _, returning := (Step{Statement: bound}).Target(); returning != nil {
			return returning.Schema, nil
		}
		return nil, nil
	})
	defer restore()
	if err != nil {
		return nil, err
	}
	n = proto.CloneOf(n)
	rest := unwrap(n).(proto.Message).ProtoReflect()
	rest.Clear(rest.Descriptor().Fields().ByName("with_clause"))
	main, err := bindMain(n)
	if err != nil {
		return nil, err
	}
	return b.around(main, changes), nil
}

// around combines the main statement with its other steps.
func (b *binder) around(main Statement, changes map[*pgquery.Node]Statement) *ModifyingWith {
	steps := func(list []querybind.WithStep) []Step {
		out := make([]Step, len(list))
		for i, s := range list {
			out[i] = Step{Statement: changes[s.Change], Rows: s.Rows}
			if s.Lock != nil {
				out[i].Statement = b.locks[s.Lock]
			} else if s.Change == nil {
				out[i].Statement = &Query{Node: s.Query, Schema: s.Schema}
			}
		}
		return out
	}
	before, after := b.CTEs.WithSteps()
	return &ModifyingWith{Steps: slices.Concat(steps(before), []Step{{Statement: main}}, steps(after)), Main: len(before)}
}
