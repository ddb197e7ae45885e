package bind

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// Redefinition returns the query for RedefineView. c has the view's sources before their replacement.
//
// If successor is nil, a star stands for the columns that its source will have. Otherwise the query sees only the former
// columns. successor then returns the present form of a source, or nil if there is none.
func Redefinition(c StoredCatalog, v *catalog.Table, successor func(*catalog.Table) *catalog.Table) string {
	return ddltext.Redefinition(c, v, successor)
}

// UnresolvedView returns a view that has the result of Redefinition as a text, and so depends on nothing. Its columns are of
// type text, unless keepsTypes is set. The query may use the objects of the view's owner, and those of the trusted roles.
func UnresolvedView(v *catalog.Table, query string, trusted []string, keepsTypes bool) *catalog.Table {
	standIn := querybind.UnresolvedStandIn(v.Columns, query, trusted)
	out := redefined(v, &catalog.Table{View: &catalog.View{Query: standIn, NumericRules: v.View.NumericRules}})
	for _, c := range v.Columns {
		if !keepsTypes {
			c = catalog.Column{Name: c.Name, Type: catalog.Text, Nullable: true}
		}
		c.ID = 0
		out.Columns, out.View.Outputs = append(out.Columns, c), append(out.View.Outputs, c.Name)
	}
	return out
}

// UnresolvedQuery returns the query of a result of UnresolvedView, and "" for any other relation.
func UnresolvedQuery(t *catalog.Table) string { return querybind.UnresolvedQuery(t) }

// TrustedRoles returns the roles whose objects the query of an unresolved view may use.
func TrustedRoles(v *catalog.Table) []string { return querybind.TrustedRoles(v) }

// RedefineView returns a view with a result of Redefinition as its query. tables must have the default search path.
func RedefineView(ctx context.Context, tables Catalog, v *catalog.Table, query string) (*catalog.Table, error) {
	text, _ := semantics.Cut(query)
	statements, err := parse.WithoutPlaceholders("CREATE VIEW " + ddltext.QuoteIdent(v.Name) + " AS " + text)
	if err != nil {
		return nil, err
	}
	if len(statements) != 1 {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "the definition of a view must be one query")
	}
	session := Session{}.WithSemantics(semantics.Of(query, v.View.NumericRules).WithVersion(semantics.VersionOf(query)))
	stmt := syntax.Spelled(statements[0], session.Semantics())
	tree := stmt.Tree.GetViewStmt()
	bound, err := newBinder(ctx, stmt, session, tables, nil).defineView(tree.View, nil, tree.Query)
	if err != nil {
		return nil, err
	}
	return redefined(v, bound), nil
}

// redefined gives a definition the name, the owner and the options of view v.
func redefined(v, definition *catalog.Table) *catalog.Table {
	definition.Schema, definition.Name, definition.Temporary, definition.ACL = v.Schema, v.Name, v.Temporary, v.ACL
	definition.View.Barrier, definition.View.Invoker = v.View.Barrier, v.View.Invoker
	return definition
}

// SameColumns reports whether two relations have columns of the same names and types, in the same order.
func SameColumns(a, b *catalog.Table) bool {
	return slices.EqualFunc(a.Columns, b.Columns, func(x, y catalog.Column) bool {
		return x.Name == y.Name && catalog.TypeName(x.Type) == catalog.TypeName(y.Type)
	})
}

// IsShared reports whether a relation has grants to other roles than its owner.
func IsShared(t *catalog.Table) bool { return isShared(t.ACL) }
