package querybind

import (
	"errors"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// ViewQuery binds the text of a view, which sees nothing of the statement around it.
func (b *Binder) ViewQuery(text string, view *ViewScope) (*Output, error) {
	stmt, err := parseQuery(text)
	if err != nil {
		return nil, err
	}
	rules := b.Types.Decimals.Rules()
	if view.View != nil {
		if rules = view.View.View.NumericRules; view.View.View.Invoker { // A security_invoker view reads with the caller's privileges, as a function does, even within another view.
			view.View = b.Resolver.caller
		}
	}
	defer b.enterStored(stmt, view, rules)()
	return b.SelectStmt(stmt.Tree.GetSelectStmt(), nil)
}

// ViewColumns returns the columns of a view with a bound query. The query's syntax tree may be nil.
func ViewColumns(b *Binder, out *Output, query *pgquery.SelectStmt) (columns []catalog.Column) {
	for _, f := range out.Fields {
		columns = append(columns, catalog.Column{Name: f.Name, Type: f.Type, Nullable: true})
	}
	DeclareColumns(b, columns, out.Fields, b.Build.WithCTEs(out.Node), query)
	dropLostDomains(columns, out)
	return columns
}

func parseQuery(text string) (*parse.Statement, error) {
	statements, err := parse.Stored(text)
	if err != nil {
		return nil, err
	}
	if len(statements) != 1 || statements[0].Tree.GetSelectStmt() == nil {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "the definition of a view must be one query")
	}
	return syntax.Spelled(statements[0], semantics.Marked(text)), nil
}

// enterStored switches to the text and scope of a view or function, and hides the enclosing statement until leave is
// called.
func (b *Binder) enterStored(stmt *parse.Statement, scope *ViewScope, rules catalog.NumericRules) (leave func()) {
	s, leaveText := b.Scalar, b.Enter(stmt)
	ctes, frame, outer, caller := b.CTEs.visible, s.Columns.frame, b.Resolver.view, b.Resolver.caller
	b.CTEs.visible, s.Columns.frame, b.Resolver.view, b.Semantics = nil, nil, scope, b.Semantics.WithNumerics(rules)
	if scope.release05 {
		b.Semantics = b.Semantics.WithVersion(semantics.Release05)
	}
	dates := &b.Types.Dates
	dateOrder, datesVary := dates.Order, dates.Varies
	if scope.View != nil && scope.View.View != nil && scope.View.View.Materialized {
		b.Resolver.caller = scope.View
		dates.Order, dates.Varies = "", datesVary && !scope.View.Maintained()
	}
	if scope.Defining || scope.rebinding {
		b.TrackConstants()
	}
	leaveFlight := func() {}
	if b.Semantics.Has(semantics.PostgresCatalog) {
		leaveFlight = b.Env.EnterFlight()
	}
	return func() {
		leaveFlight()
		if scope.Defining || scope.rebinding {
			b.Resolver.useEnumConstants()
		}
		b.CTEs.visible, s.Columns.frame, b.Resolver.view, b.Resolver.caller = ctes, frame, outer, caller
		dates.Order, dates.Varies = dateOrder, datesVary
		leaveText()
	}
}

// ExpandView binds the query of a view that the statement names at a location.
func (b *Binder) ExpandView(v *catalog.Table, location int32) (*Output, error) {
	before, macros := b.Files.Scans, b.Scalar.inliner.tableMacros
	out, err := storedViewQuery(b, &ViewScope{Sources: v.View.Sources, Objects: v.View.Objects, Lakes: v.View.Lakes, View: v})
	err = redactFiles(b, before, err)
	if cause := (*sqlstate.Error)(nil); errors.As(err, &cause) {
		if cause.Detail == "" {
			cause = cause.WithDetail("The error is in the query of view %s.", v.QualifiedName())
		}
		return nil, cause.At(b.Statement().Position(location))
	}
	if err != nil {
		return nil, err
	}
	if b.Files.Scans > before && !hasNames(out, v.View.Outputs) {
		return nil, b.ErrorAt(sqlstate.InvalidObjectDefinition, location, "the files of view %s no longer have the columns that it was created with", v.QualifiedName()).
			WithHint("Drop the view and create it again.")
	}
	if b.Scalar.inliner.tableMacros > macros && !hasNames(out, v.View.Outputs) {
		return nil, b.ErrorAt(sqlstate.InvalidObjectDefinition, location, "a macro of view %s no longer returns the columns that it had", v.QualifiedName()).
			WithHint("Run CREATE OR REPLACE VIEW again.")
	}
	if len(out.Fields) != len(v.Columns) {
		return nil, b.ErrorAt(sqlstate.InvalidObjectDefinition, location, "the query of view %s no longer returns its %d columns", v.QualifiedName(), len(v.Columns))
	}
	adoptNumbers(out, v)
	if v.View.Barrier {
		out.Node = barrierOver(b, out.Node)
	}
	return out, nil
}

// redactFiles returns what the session may see of an error in stored SQL. before is the number of file scans before that SQL.
func redactFiles(b *Binder, before int, err error) error {
	// The error may reveal column names of the files. An error about a privilege or a missing object reveals only names
	// that the SQL contains.
	aboutCatalog := slices.Contains([]sqlstate.Code{sqlstate.InsufficientPrivilege, sqlstate.UndefinedTable, sqlstate.UndefinedObject}, sqlstate.CodeOf(err))
	if opened := b.Files.Opened; err != nil && !aboutCatalog && b.Files.Scans > before && opened[len(opened)-1].set.Redacted {
		err = planner.WithoutFileContents(err)
	}
	return err
}
