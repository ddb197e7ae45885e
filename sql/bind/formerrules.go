package bind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// Release 0.4 gave Skein's value rules to all definitions, and neither its dumps nor the scripts written for it say so.
// This file recognizes the definitions that would fail under PostgreSQL's rules, or would no longer match any word.

// needsWordBoundaries reports whether a definition has a word boundary of Skein's rules, and either comes from a dump
// or replaces one that has such a boundary. Today's dumps name the rules of these definitions.
func needsWordBoundaries(b *binder) bool {
	stmt := b.Statement()
	text := definitionText(stmt)
	if !b.Semantics.Has(semantics.PostgresPatterns) || !ddltext.HasWordBoundary(text) || strings.Contains(text, "value_rules=") {
		return false
	}
	return querybind.RestoresDump(b.Binder) || slices.ContainsFunc(replacedQueries(b, stmt.Tree), func(old *catalog.View) bool {
		return hasSkeinValues(old) && old.NumericRules == b.Semantics.Numerics() && ddltext.HasWordBoundary(old.Query)
	})
}

// definitionText returns the quoted body of a function, the text of another statement that stores SQL, or "".
func definitionText(stmt *parse.Statement) string {
	switch n := stmt.Tree.GetNode().(type) {
	case *pgquery.Node_CreateFunctionStmt:
		for _, option := range n.CreateFunctionStmt.Options {
			if def := option.GetDefElem(); def.GetDefname() == "as" {
				return strings.Join(syntax.Strings(def.Arg.GetList().GetItems()), " ")
			}
		}
	case *pgquery.Node_CreateTableAsStmt:
		if n.CreateTableAsStmt.Objtype != pgquery.ObjectType_OBJECT_MATVIEW {
			return ""
		}
	case *pgquery.Node_CreateStmt, *pgquery.Node_AlterTableStmt, *pgquery.Node_IndexStmt,
		*pgquery.Node_ViewStmt, *pgquery.Node_CreatePolicyStmt:
	default:
		return ""
	}
	return stmt.Text[stmt.Start:stmt.End]
}

// replacedQueries returns the queries of the view or the functions that have the name in a CREATE OR REPLACE.
// The statement itself reports a name that cannot be looked up.
func replacedQueries(b *binder, tree *pgquery.Node) (queries []*catalog.View) {
	if view := tree.GetViewStmt(); view.GetReplace() {
		if old := viewNamed(b, view.View.Schemaname, view.View.Relname); old != nil {
			queries = append(queries, old.View)
		}
	}
	if function := tree.GetCreateFunctionStmt(); function.GetReplace() {
		found, _ := b.Resolver.FindObjects(privilege.Function, syntax.Strings(function.Funcname), -1)
		for _, old := range found {
			if !old.IsRoutine() {
				queries = append(queries, &old.Function.Body)
			}
		}
	}
	return queries
}

// viewNamed returns a view, or nil.
func viewNamed(b *binder, schema, name string) *catalog.Table {
	if v, err := b.Env.Catalog.Table(b.Ctx, schema, name); err == nil && v != nil && v.Kind() == catalog.KindView {
		return v
	}
	return nil
}

func hasSkeinValues(query *catalog.View) bool {
	return !semantics.Marked(query.Query).Has(semantics.ValueRules)
}

// keepingColumns returns the view v of a CREATE OR REPLACE. It defines it again with Skein's value rules, if the old view has
// those, and only they give its columns the same types.
func keepingColumns(b *binder, stmt *pgquery.ViewStmt, v *catalog.Table) *catalog.Table {
	old := viewNamed(b, v.Schema, v.Name)
	if old == nil || !hasSkeinValues(old.View) || hasSkeinValues(v.View) || keepsTypes(old, v) {
		return v
	}
	former, err := b.checkerUnder(b.Semantics&^semantics.ValueRules).defineView(stmt.View, stmt.Aliases, stmt.Query)
	if err != nil || !keepsTypes(old, former) {
		return v
	}
	querybind.Notice(b.Resolver,
		"the view keeps Skein's value rules, because PostgreSQL's would change the types of its columns; drop it to change them")
	return former
}

// keepingScales returns the view v of a CREATE OR REPLACE. It gives it the types of fixed scales if only those are the old
// view's, as they are for a view of release 0.5 whose sources have since become numerics.
func keepingScales(b *binder, stmt *pgquery.ViewStmt, v *catalog.Table) *catalog.Table {
	old := viewNamed(b, v.Schema, v.Name)
	if old == nil || keepsTypes(old, v) {
		return v
	}
	fixed, err := withFixedScales(b, b.Statement(), nil).defineView(stmt.View, stmt.Aliases, stmt.Query)
	if err != nil || !keepsTypes(old, fixed) {
		return v
	}
	return fixed
}

// keepsTypes reports whether a view starts with the types of an old one. The digits of numbers do not count.
func keepsTypes(old, v *catalog.Table) bool {
	return slices.EqualFunc(old.Columns, v.Columns[:min(len(old.Columns), len(v.Columns))], func(was, now catalog.Column) bool {
		isExact := sqltype.IsDecimalOrNumeric
		return catalog.TypeName(was.Type) == catalog.TypeName(now.Type) || isExact(was.Type) && isExact(now.Type) ||
			coltype.HasNumeric(now.Type) && catalog.TypeName(was.Type) == catalog.TypeName(coltype.FixedType(now.Type))
	})
}
