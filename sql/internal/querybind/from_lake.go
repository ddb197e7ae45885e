package querybind

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func isLake(r bindenv.FileRequest) bool { return r.Format == "delta" || r.Format == "iceberg" }

// catalogPath is the path of a table of an Iceberg catalog. Dots divide the levels of the namespace.
func catalogPath(catalog, namespace, table string) string {
	path := "iceberg:/"
	for _, name := range slices.Concat([]string{catalog}, strings.Split(namespace, "."), []string{table}) {
		path += "/" + url.PathEscape(name)
	}
	return path
}

// catalogTable binds catalog.namespace.table at a time, which may be nil. The parser has
// removed the name of the database from all other names.
func (b *FileBinder) catalogTable(r *pgquery.RangeVar, at *pgquery.Node) (*Source, error) {
	if b.names.Env.Files.Reader == nil {
		return nil, b.CheckTableRef(r, "alias")
	}
	if err := b.CheckTableRef(r, "alias", "catalogname"); err != nil {
		return nil, err
	}
	request := bindenv.FileRequest{Function: "read_iceberg", Format: "iceberg", Paths: []string{catalogPath(r.Catalogname, r.Schemaname, r.Relname)}}
	from, err := b.source(request, at, &Relation{Alias: r.Relname, Schema: r.Schemaname, catalog: r.Catalogname, Location: r.Location}, r.Alias)
	if sqlstate.CodeOf(err) == sqlstate.InvalidCatalogName {
		return nil, cmp.Or(b.CheckTableRef(r, "alias"), err)
	}
	return from, err
}

// setTime sets the time of a request from its own AS OF clause, which may be nil, or from the clause after the
// enclosing view.
func (b *FileBinder) setTime(r *bindenv.FileRequest, at *pgquery.Node, location int32) (err error) {
	if !isLake(*r) {
		return b.readsPresent(r.Function, location)
	}
	if at != nil {
		r.AsOf, err = b.lakeTime(at)
	} else if b.viewTime != nil {
		r.AsOf = *b.viewTime
	}
	return err
}

// lakeTime evaluates the time of a clause. It is zero while a parameter has no value.
func (b *FileBinder) lakeTime(at *pgquery.Node) (time.Time, error) {
	history := b.names.Env.History.Tables
	if history == nil {
		return time.Time{}, b.Unsupported(syntax.Location(at), asOfClause+" without a cluster")
	}
	if b.viewTime != nil {
		return time.Time{}, b.twoTimes(at)
	}
	when, err := b.history.systemTime(history, at, asOfClause)
	return when, b.WithLocation(err, syntax.Location(at))
}

func (b *FileBinder) twoTimes(at *pgquery.Node) error {
	return b.ErrorAt(sqlstate.SyntaxError, syntax.Location(at), "a table cannot be read at two times").WithHint("Remove one of them.")
}

// readsPresent refuses a source other than a lake table within a view that is read with AS OF SYSTEM TIME.
func (b *FileBinder) readsPresent(source string, location int32) error {
	if b.viewTime == nil {
		return nil
	}
	return b.ErrorAt(sqlstate.WrongObjectType, location, "a view that reads %s has no history", source).
		WithHint("Only a view of Delta and Iceberg tables has a history. Run its query with AS OF SYSTEM TIME after each table.")
}

// pastView binds the current definition of a view over historical versions of its lake tables. It returns refusal for
// any other relation.
func pastView(b *Binder, r *pgquery.RangeVar, at *pgquery.Node, refusal error) (*Source, error) {
	if t, _, err := b.Resolver.resolve(r); err != nil || t.Kind() != catalog.KindView {
		return nil, refusal
	}
	when, err := b.Files.lakeTime(at)
	if err != nil {
		return nil, err
	}
	// A grant on the view is not enough, because the view may have shown other rows at that time.
	if b.Resolver.Require(nil, privilege.Select, r.Location) != nil {
		return nil, b.ErrorAt(sqlstate.WrongObjectType, r.Location, "view %q has no history for a role that may not read files", r.Relname).
			WithHint("For a view of lake tables, grant the role pg_read_server_files. Otherwise run its query with AS OF SYSTEM TIME after each table.")
	}
	scans := b.Files.Scans
	b.Files.viewTime = &when
	from, err := b.namedRelation(r)
	b.Files.viewTime = nil
	if b.Files.Scans == scans && (err == nil || sqlstate.CodeOf(err) == sqlstate.WrongObjectType) {
		return nil, refusal
	}
	return from, err
}
