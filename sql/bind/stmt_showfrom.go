package bind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// lister binds SHOW CATALOGS, SHOW SCHEMAS FROM and SHOW TABLES FROM.
type lister struct {
	binder   *binder
	catalogs IcebergCatalogs // nil without a gateway
	names    []string
	readable bool
}

func newLister(b *binder) *lister {
	l := &lister{binder: b, catalogs: b.Env.Files.IcebergCatalogs()}
	if l.catalogs != nil {
		l.names, l.readable = l.catalogs.CatalogNames()
	}
	return l
}

func (l *lister) showCatalogs() *Query {
	rows := [][]any{{parse.Database}}
	if l.readable {
		for _, name := range l.names {
			rows = append(rows, []any{name})
		}
	}
	return textRows(rows, "catalog_name")
}

func textRows(rows [][]any, columns ...string) *Query {
	fields := make([]arrow.Field, len(columns))
	for i, name := range columns {
		fields[i] = arrow.Field{Name: name, Type: catalog.Text}
	}
	return constants(fields, rows)
}

// showFrom binds the tree of parse.Schemas or parse.Tables.
func (l *lister) showFrom(stmt *pgquery.SelectStmt, tables bool) (Statement, error) {
	b := l.binder
	usage := b.ErrorAt(sqlstate.SyntaxError, -1, "SHOW ... FROM takes one name and an optional pattern").
		WithHint("Write SHOW SCHEMAS FROM catalog, or SHOW TABLES FROM catalog.namespace LIKE 'a%%'.")
	if len(stmt.GetTargetList()) != 1 || stmt.TargetList[0].GetResTarget().Name != "" || b.OnlyFields(stmt, "target_list", "limit_option", "op") != nil {
		return nil, usage
	}
	from, match, pattern := stmt.TargetList[0].GetResTarget().Val, "like", "%"
	if e := from.GetAExpr(); e != nil {
		text := e.Rexpr.GetAConst().GetSval()
		if match = map[string]string{"~~": "like", "~~*": "ilike"}[syntax.Strings(e.Name)[0]]; match == "" || text == nil {
			return nil, usage
		}
		from, pattern = e.Lexpr, text.Sval
	}
	parts := from.GetColumnRef().GetFields()
	if len(parts) == 0 || parts[len(parts)-1].GetAStar() != nil || len(parts) > 1 && !tables {
		return nil, usage
	}
	name, location := syntax.Strings(parts), syntax.Location(from)
	schema, condition := strings.Join(name[1:], "."), match+" "+sqllex.QuoteString(pattern)
	switch {
	case l.readable && slices.Contains(l.names, name[0]):
		q, err := l.inCatalog(name[0], schema, tables, location)
		if err != nil {
			return nil, b.WithLocation(err, location)
		}
		last := q.Schema.NumFields() - 1
		q.Node = &planner.Filter{Input: q.Node, Predicate: &planner.Call{Func: match, DataType: catalog.Boolean, Args: []planner.Expr{
			&planner.Column{Index: last, Name: q.Schema.Field(last).Name, DataType: catalog.Text}, &planner.Literal{Value: pattern, DataType: catalog.Text},
		}}}
		return q, nil
	case name[0] == parse.Database && !tables:
		return b.list("SELECT * FROM (" + listing("schemas") + ") AS s WHERE schema_name " + condition + " ORDER BY 1")
	case name[0] == parse.Database:
		return l.ownTables(schema, condition, location)
	case len(name) == 1 && tables:
		return l.ownTables(name[0], condition, location)
	}
	return nil, b.ErrorAt(sqlstate.InvalidCatalogName, location, "catalog %q does not exist", name[0]).WithHint("SHOW CATALOGS lists the catalogs.")
}

func (l *lister) inCatalog(name, namespace string, tables bool, location int32) (*Query, error) {
	if err := l.binder.Resolver.Require(nil, privilege.Select, location); err != nil {
		return nil, err
	}
	if tables {
		rows, err := l.catalogs.NamespaceTables(l.binder.Ctx, name, namespace)
		return textRows(rows, "table_schema", "table_name"), err
	}
	rows, err := l.catalogs.Namespaces(l.binder.Ctx, name)
	return textRows(rows, "schema_name"), err
}

// ownTables lists the tables whose names meet a condition, in one of Skein's schemas or in all for "".
func (l *lister) ownTables(schema, condition string, location int32) (Statement, error) {
	b, source := l.binder, "("+listing("tables")+") AS t"
	if schema != "" {
		condition += " AND table_schema = " + sqllex.QuoteString(schema)
	}
	if objects := b.Env.Info.Objects; objects != nil && schema != "" && schema != "pg_temp" {
		if _, err := objects.SchemaOID(schema); err != nil {
			return nil, b.WithLocation(err, location)
		}
		source = "information_schema.tables" // This source includes the system schemas.
	}
	return b.list("SELECT table_schema, table_name FROM " + source + " WHERE table_name " + condition + " ORDER BY 1, 2")
}
