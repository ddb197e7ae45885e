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
// Skein inlines a body whose names were resolved when it was defined. A PostgreSQL client gets an error
// where that would make a difference.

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

// checkObject is checkSource for a function or a type.
func (b *Resolver) checkObject(name []string, o *catalog.Object, location int32) error {
	c, schema := b.quotedBody(), ""
	if c == nil {
		return nil
	}
	if len(name) > 1 {
		schema = name[len(name)-2]
	}
	if named := c.ObjectOn(b.view.call.Function.SearchPath, schema, name[len(name)-1], o); named != nil && named.ID != o.ID {
		return b.meansAnother(strings.Join(name, "."), named.QualifiedName(), o.QualifiedName(), location)
	}
	return nil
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
