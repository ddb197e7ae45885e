package bind

import (
	"skein/catalog"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	registerVerb(parse.Use, (*binder).use)
}

// use binds USE as a change of search_path. As in DuckDB, the default schema stays on the path.
func (b *binder) use() (*Set, error) {
	name := b.Statement().Tree.GetReindexStmt().GetRelation()
	if name.Catalogname != "" || name.Schemaname != "" && name.Schemaname != parse.Database {
		return nil, b.ErrorAt(sqlstate.FeatureNotSupported, name.Location, "USE cannot change to another database").
			WithHint("A connection has one database, %s. Name one of its schemas.", parse.Database)
	}
	schema := name.Relname
	if schemas := b.Env.Info.Objects; schemas != nil {
		_, missing := schemas.SchemaOID(schema)
		switch meansDefault := schema == DuckDBSchema || schema == parse.Database; {
		case missing != nil && meansDefault:
			schema = catalog.DefaultSchema
		case missing != nil:
			return nil, b.WithLocation(missing, name.Location)
		}
	}
	set := &Set{Name: "search_path", Values: []string{schema}}
	if schema != catalog.DefaultSchema {
		set.Values = append(set.Values, catalog.DefaultSchema)
	}
	return set, nil
}
