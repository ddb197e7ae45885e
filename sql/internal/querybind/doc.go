// Package querybind binds queries and scalar expressions to a logical plan. The two share a package because each can
// contain the other.
//
// Binder binds SELECT, VALUES, FROM and the queries of views. It passes the other parts of a query to WithBinder,
// Joiner, LimitBinder, FileBinder, HistoryBinder and setOpBinder. Package bind builds statements on it, and supplies a
// ChangeBinder for the data changes in a WITH clause.
//
// ExprBinder binds expressions (expr*.go) over a Scope of column names. The constructs that need the scope go to
// aggregateBinder, windowBinder and sublinkBinder. Others go to opbind, funcbind, jsonbind, infobind and windowframe.
//
// Both resolve names through Resolver, for the catalog, and ColumnResolver, for the scopes. These two bind nothing
// themselves. Every call of the catalog goes through a field of bindenv.Env.
package querybind
