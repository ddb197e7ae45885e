package system

import (
	"slices"

	"skein/catalog"
)

// The names of the tables that show the stored history of statements.
const (
	QueryHistory    = "query_history"
	StatementTotals = "pg_stat_statements"
)

// storedTables get their rows from the workers, through the gateway. Read finds them empty.
var storedTables = []table{
	define(QueryHistory, func(*State, *rows) {}, slices.Concat(recentQueriesTable.descriptor.Columns, numbers("queryid"))...),
	defineIn(ImplicitSchema, StatementTotals, func(*State, *rows) {}, slices.Concat(
		numbers("userid dbid"), flags("toplevel"), numbers("queryid"), texts("query"), numbers("plans"), doubles("total_plan_time"),
		numbers("calls"), doubles("total_exec_time min_exec_time max_exec_time mean_exec_time stddev_exec_time"),
		numbers("rows shared_blks_hit shared_blks_read"), each("stats_since", moment),
		numbers("errors"), texts("user_name"), each("last_call", moment))...),
}

func doubles(names string) []catalog.Column {
	return each(names, func(name string) catalog.Column {
		return catalog.Column{Name: name, Type: catalog.Double, Nullable: true}
	})
}
