package querybind

import (
	"errors"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// In DuckDB's dialect, a view outlives a table that it reads. It is then unresolved, and is stored as
//
//	SELECT NULL::text AS a, ... FROM skein.unresolved_view('its query', 'a role', ...)
//
// That is an ordinary view without sources, so backups and dumps need to know nothing about it.
//
// The roles owned what the view used. Its names mean only their objects and those of its owner. Any other role could otherwise
// create an overload or a missing view, and so run its code with the reader's privileges.

const unresolvedFunction = "unresolved_view"

// UnresolvedStandIn returns the stored query of an unresolved view. Names in query have their schemas, unless that is the
// default one.
func UnresolvedStandIn(columns []catalog.Column, query string, trusted []string) string {
	list := make([]string, len(columns))
	for i, c := range columns {
		list[i] = "NULL::text AS " + sqllex.QuoteName(c.Name)
	}
	args := sqllex.QuoteString(query)
	for _, role := range trusted {
		args += ", " + sqllex.QuoteString(role)
	}
	standIn := "SELECT " + strings.Join(list, ", ") + " FROM skein." + unresolvedFunction + "(" + args + ")"
	return semantics.Mark(standIn, semantics.Skein.WithVersion(semantics.NeededVersion(query)))
}

// UnresolvedQuery reverses UnresolvedStandIn. It returns "" for any other relation.
func UnresolvedQuery(t *catalog.Table) string {
	if args := standInArguments(t); args != nil {
		return args[0]
	}
	return ""
}

// TrustedRoles returns the roles whose objects the query of an unresolved view may use.
func TrustedRoles(v *catalog.Table) []string {
	return append(standInArguments(v)[1:], v.ACL.OwnerName())
}

// standInArguments returns the strings in the stored query of an unresolved view, and nil for any other relation.
func standInArguments(t *catalog.Table) (texts []string) {
	if t.Kind() != catalog.KindView || len(t.View.Sources) > 0 || !strings.Contains(t.View.Query, unresolvedFunction) {
		return nil
	}
	stmt, err := parseQuery(t.View.Query)
	if err != nil { // Reading the view reports that.
		return nil
	}
	from := stmt.Tree.GetSelectStmt().FromClause
	if len(from) != 1 || from[0].GetRangeFunction() == nil {
		return nil
	}
	for _, arg := range skeinCall(from[0].GetRangeFunction(), unresolvedFunction).GetArgs() {
		texts = append(texts, arg.GetAConst().GetSval().GetSval())
	}
	return texts
}

// distrusts reports whether the text that is being bound belongs to an unresolved view, and must not use an object.
func (b *Resolver) distrusts(acl *privilege.ACL) bool {
	if b.view == nil || b.view.trusted == nil || b.inMacro() && b.macroTrusts(acl) {
		return false
	}
	return !slices.Contains(b.view.trusted, acl.OwnerName())
}

// unresolvedStandIn binds the call of that function, which only a new view may make. A dump restores it in that way.
func (b *Binder) unresolvedStandIn(call *pgquery.FuncCall) (*Source, error) {
	isDefinition := b.ReadsNoRows && (b.Resolver.view == nil || b.Resolver.view.Defining)
	if !isDefinition || b.BindsWithout(compat.NewerForms) {
		return nil, b.ErrorAt(sqlstate.InvalidObjectDefinition, call.Location, "skein.%s has no rows", unresolvedFunction).
			WithHint("Create what the view reads, or run CREATE OR REPLACE VIEW.")
	}
	if len(call.Args) > 0 {
		gate := compat.Gate(semantics.NeededVersion(call.Args[0].GetAConst().GetSval().GetSval()))
		if err := syntax.RequireGate(b.Reporter, gate, call.Location, "an unresolved view that records its version"); err != nil {
			return nil, err
		}
	}
	return &Source{Node: ir.OneRow(), Scope: &Scope{}, Width: 1}, nil
}

// unresolvedView binds the query of an unresolved view as a subquery of the client. It thus has only the client's privileges.
func (b *Binder) unresolvedView(v *catalog.Table, query string, r *pgquery.RangeVar) (*Source, error) {
	outer := b.Resolver.view
	if outer != nil && (!outer.calledByClient && outer.trusted == nil || b.Resolver.definer != nil) || b.Env.Session.Path == nil {
		return nil, b.ErrorAt(sqlstate.InvalidObjectDefinition, r.Location, "view %s has lost a table or a column that it reads", v.QualifiedName()).
			WithHint("Create what it reads, or run CREATE OR REPLACE VIEW.")
	}
	stmt, err := parseQuery(query)
	if err != nil {
		return nil, err
	}
	env := *b.Env
	if v.Temporary == nil {
		*b.Env = *bindenv.New(b.Ctx, b.Env.Session.Path.WithSearchPath([]string{catalog.DefaultSchema}))
	}
	leave := b.enterStored(stmt, &ViewScope{Defining: true, late: true, trusted: TrustedRoles(v)}, v.View.NumericRules)
	out, err := b.SelectStmt(stmt.Tree.GetSelectStmt(), nil)
	leave()
	*b.Env = env
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok {
		if cause.Detail == "" {
			cause = cause.WithDetail("The error is in the query of view %s.", v.QualifiedName())
		}
		return nil, cause.At(b.Statement().Position(r.Location))
	} else if err != nil {
		return nil, err
	}
	return b.Resolver.subquery(out, &Relation{Alias: v.Name, Schema: v.Schema, Location: r.Location}, r.Alias)
}
