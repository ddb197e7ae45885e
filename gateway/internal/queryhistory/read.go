package queryhistory

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/gateway/auth"
	"skein/gateway/internal/constraint"
	"skein/gateway/system"
	"skein/internal/base/cmpop"
	"skein/internal/base/sqllex"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// view is the query behind a system table.
type view struct {
	// current and former are the definitions of the internal tables with its rows.
	current, former *catalog.Table
	// exprs has the SQL of the columns that are not stored under their name.
	exprs map[string]string
	// tail follows the WHERE clause's conditions on the time and the user.
	tail func(*metastore.MetaSnapshot) string
}

// sizeColumns are those that system.HidesStatementSizes hides.
var sizeColumns = []string{"peak_memory_bytes", "max_memory_bytes", "scanned_bytes", "fetched_bytes"}

var views = map[string]view{
	system.QueryHistory: {listedLayout.definition(), formerListedLayout.definition(), map[string]string{"error": "nullif(error, '')"}, func(*metastore.MetaSnapshot) string { return "" }},
	system.StatementTotals: {totalsLayout.definition(), formerTotalsLayout.definition(), map[string]string{
		"toplevel": "true", "query": "min(query)", "plans": "0", "total_plan_time": "0",
		"calls": "sum(calls)", "total_exec_time": "sum(sum_ms)", "min_exec_time": "min(min_ms)", "max_exec_time": "max(max_ms)",
		"mean_exec_time":   "sum(sum_ms) / sum(calls)",
		"stddev_exec_time": "sqrt(greatest(sum(squares_ms) / sum(calls) - power(sum(sum_ms) / sum(calls), 2), 0))",
		"rows":             "sum(row_count)", "shared_blks_hit": "NULL", "shared_blks_read": "NULL",
		"stats_since": "min(first_call)", "errors": "sum(errors)", "last_call": "max(last_call)",
		"total_cpu_time": "sum(cpu_ms)", "max_memory_bytes": "max(peak_memory_bytes)", "scanned_bytes": "sum(scanned_bytes)", "fetched_bytes": "sum(fetched_bytes)",
	}, func(meta *metastore.MetaSnapshot) string {
		return fmt.Sprintf("AND reset_at = %d GROUP BY userid, user_name, queryid", meta.TotalsReset)
	}},
}

// Open returns the rows of a history table that a user may see, with the columns of schema. They include this gateway's
// buffered statements, if those can be flushed. Open returns nil for any other system table, and if nothing is stored.
func (r *Recorder) Open(ctx context.Context, query constraint.QueryFunc, who auth.Identity, databaseOID func() int64, scan *planner.TabletScan, schema *arrow.Schema) (exec.Operator, error) {
	v, ok := views[scan.Table.Name]
	if !ok || !catalog.ReservedSchema(scan.Table.Schema) || scan.Table.Temporary != nil {
		return nil, nil
	}
	r.Flush(ctx)
	meta := r.Cluster.Current().Meta
	var tables storedTables
	for _, wanted := range []*catalog.Table{v.current, v.former} {
		if table := meta.InternalNamed(wanted.Name); table != nil {
			tables = append(tables, table)
		}
	}
	if tables == nil {
		return nil, nil
	}
	var outputs []string
	hidesSizes := !who.Superuser && system.HidesStatementSizes(meta, who.User)
	for _, i := range scan.Projection {
		c := &scan.Table.Columns[i]
		value := cmp.Or(v.exprs[c.Name], c.Name)
		if c.Name == "dbid" {
			value = fmt.Sprint(databaseOID())
		}
		if hidesSizes && slices.Contains(sizeColumns, c.Name) {
			value = "NULL"
		}
		outputs = append(outputs, fmt.Sprintf("CAST(%s AS %s)", value, catalog.TypeName(c.Type)))
	}
	outputs = append(outputs, "true") // The scan may need no column.
	oldest := walltime.Now().Add(-time.Duration(tables[0].TTL.Nanos)).UTC().Format(time.RFC3339Nano)
	where := fmt.Sprintf("%s >= '%s'", v.current.Columns[1].Name, oldest)
	if !who.Superuser {
		user, _ := meta.User(who.User)
		where += fmt.Sprintf(" AND user_id = %d AND user_name = %s", user.ID, sqllex.QuoteString(who.User))
	}
	text := fmt.Sprintf("SELECT %s FROM (%s) stored WHERE %s %s", strings.Join(outputs, ", "), tables.union(v.current.Columns), where, v.tail(meta))
	root, err := bindQuery(ctx, text, tables)
	if err != nil {
		return nil, fmt.Errorf("binding the query of %s: %w", scan.Table.QualifiedName(), err)
	}
	if safe := comparisons(scan.Filter); len(safe) > 0 {
		root = &planner.Filter{Input: root, Predicate: planner.And(safe...)}
	}
	return newStream(ctx, schema, func(ctx context.Context, emit func(*columnar.Batch) error) error {
		return query(ctx, root, constraint.Read{}, emit)
	}), nil
}

// storedTables is a catalog of some internal tables.
type storedTables []*catalog.Table

func (c storedTables) Table(_ context.Context, _, name string) (*catalog.Table, error) {
	for _, t := range c {
		if t.Name == name {
			return t, nil
		}
	}
	return nil, sqlstate.New(sqlstate.UndefinedTable, "internal table %s does not exist", name)
}

func (c storedTables) TableNames(context.Context, string) []string { return nil }

// union returns the query of some columns of all tables. A column that a table lacks is NULL in its rows.
func (c storedTables) union(columns []catalog.Column) string {
	var selects []string
	for _, t := range c {
		var list []string
		for _, column := range columns {
			value := column.Name
			if t.Column(column.Name) < 0 {
				value = fmt.Sprintf("CAST(NULL AS %s) AS %s", catalog.TypeName(column.Type), column.Name)
			}
			list = append(list, value)
		}
		selects = append(selects, fmt.Sprintf("SELECT %s FROM %s", strings.Join(list, ", "), t.Name))
	}
	return strings.Join(selects, " UNION ALL ")
}

func bindQuery(ctx context.Context, text string, tables storedTables) (planner.Node, error) {
	statements, err := sql.Parse(text)
	if err != nil {
		return nil, err
	}
	bound, err := sql.Bind(ctx, statements[0], tables, nil)
	if err != nil {
		return nil, err
	}
	return bound.Statement.(*sql.Query).Node, nil
}

// comparisons returns the conjuncts that compare a column with a constant. They cannot fail, so
// workers may apply them to the rows of all users. The caller's scan applies the whole filter again.
func comparisons(filter planner.Expr) (safe []planner.Expr) {
	computed := func(e planner.Expr) bool {
		switch e.(type) {
		case *planner.Column, *planner.Literal:
			return false
		}
		return true
	}
	for _, cond := range planner.Conjuncts(filter) {
		if call, ok := cond.(*planner.Call); ok && cmpop.Is(call.Func) && !slices.ContainsFunc(call.Args, computed) {
			safe = append(safe, call)
		}
	}
	return safe
}
