package querybind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/inline"
	"skein/sqlstate"
)

// PostgreSQL evaluates the body of a function separately for each call: it looks up the names in a quoted body again.
// Skein inlines a body whose names were resolved when it was defined. For the calls that a PostgreSQL client writes itself, it
// looks up the relations and functions again. Elsewhere that client gets an error where a name would mean something else,
// because its search path must not change what a view, a policy or a SECURITY DEFINER function reads.

// postgresCaller returns the catalog of a PostgreSQL client's statement, and nil for another.
func (b *Resolver) postgresCaller() bindenv.CallerCatalog {
	if c := b.Env.Session.Caller; c != nil && c.PostgresClient() {
		return c
	}
	return nil
}

// quotedBody returns postgresCaller inside the stored, quoted body of a function. The search path of a
// session has no bearing on a materialized view.
func (b *Resolver) quotedBody() bindenv.CallerCatalog {
	if !b.inFunction() || !b.view.call.Function.Quoted || b.caller != nil && b.definer == nil {
		return nil
	}
	if b.definer != nil && b.postgresCaller() != nil {
		return b.definer.env.Session.Caller
	}
	return b.postgresCaller()
}

// checkSource checks a relation that stored SQL names. t is the current definition of source.
func (b *Resolver) checkSource(r *pgquery.RangeVar, t *catalog.Table, source *catalog.ViewSource) error {
	if t.System {
		return nil
	}
	c := b.quotedBody()
	if c == nil {
		return nil
	}
	switch named := c.RelationOn(b.view.call.Function.SearchPath, r.Schemaname, r.Relname); {
	case named == nil: // PostgreSQL would fail here, so the results cannot differ.
		return nil
	case named.ID != t.ID:
		return b.meansAnother(r.Relname, named.QualifiedName(), t.QualifiedName(), r.Location)
	}
	for _, used := range source.Columns {
		if named, at := t.Column(used.Name), used.Ordinal(t); used.Used() && named >= 0 && at >= 0 && named != at {
			return b.meansAnother(used.Name, "another column", "column "+t.Columns[at].Name, r.Location)
		}
	}
	return nil
}

// resolvesAgain reports whether the names of the quoted body that is being bound follow the client's search path.
func (b *Resolver) resolvesAgain() bool { return b.view.calledByClient && b.definer == nil }

// presentSource returns the relation that a name in a quoted body means now, in place of source.
func (b *Resolver) presentSource(r *pgquery.RangeVar, source *catalog.ViewSource) (t *catalog.Table, err error) {
	if path := b.view.call.Function.SearchPath; path != nil {
		t = b.RelationByID(b.quotedBody().RelationOn(path, r.Schemaname, r.Relname).ID)
	}
	if t == nil {
		if t, err = b.Table(r); err != nil {
			return nil, err
		}
	}
	present := &catalog.ViewSource{Table: t.ID, Schema: t.Schema, Name: t.Name}
	for _, c := range source.Columns {
		if at := t.Column(c.Name); at >= 0 {
			c.ID = t.ColumnID(at)
			present.Columns = append(present.Columns, c)
		}
	}
	return b.noteVolatileRead(t, present), nil
}

// presentObject returns the function or the type that stored SQL names. o is the one that it was bound to.
func (b *Resolver) presentObject(name []string, o *catalog.Object, location int32) (*catalog.Object, error) {
	c, schema := b.quotedBody(), ""
	if c == nil {
		return o, nil
	}
	if len(name) > 1 {
		schema = name[len(name)-2]
	}
	if named := c.ObjectOn(b.view.call.Function.SearchPath, schema, name[len(name)-1], o); named != nil && named.ID != o.ID {
		if named.Function != nil && b.resolvesAgain() {
			return named, nil
		}
		return o, b.meansAnother(strings.Join(name, "."), named.QualifiedName(), o.QualifiedName(), location)
	}
	return o, nil
}

func (b *Resolver) meansAnother(name, now, bound string, location int32) error {
	return b.ErrorAt(sqlstate.FeatureNotSupported, location, "the name %q in the body of %s now means %s, but the body is bound to %s", name, b.view.call.Object, now, bound).
		WithHint("Skein resolves the names of a body once. Run CREATE OR REPLACE FUNCTION to resolve them again, or give the function its own path with SET search_path.")
}

// readsRow reports whether an argument of a call may differ from row to row.
func readsRow(call *inline.Call) bool {
	return slices.ContainsFunc(call.Args, func(a planner.Expr) bool { return !inline.Constant(a) })
}

// beatsBuiltIn reports whether a PostgreSQL client means its own function, although a built-in one has the name.
func (b *Resolver) beatsBuiltIn(call inline.Call, names []string) bool {
	c := b.postgresCaller()
	if c == nil || slices.ContainsFunc(names, func(name string) bool { return name != "" }) {
		return false
	}
	path := c.SearchPath(true)
	return call.BeatsBuiltIn(slices.Index(path, call.Schema) < slices.Index(path, "pg_catalog"))
}
