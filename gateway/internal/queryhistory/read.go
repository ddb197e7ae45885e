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
)

// view is the query behind a system table.
type view struct {
	table string
	// exprs has the SQL of the columns that are not stored under their name.
	exprs map[string]string
	// tail follows the WHERE clause's conditions on the time and the user.
	tail func(*metastore.MetaSnapshot) string
}

var views = map[string]view{
	system.QueryHistory: {listedName, map[string]string{"error": "nullif(error, '')"}, func(*metastore.MetaSnapshot) string { return "" }},
	system.StatementTotals: {totalsName, map[string]string{
		"toplevel": "true", "query": "min(query)", "plans": "0", "total_plan_time": "0",
		"calls": "sum(calls)", "total_exec_time": "sum(sum_ms)", "min_exec_time": "min(min_ms)", "max_exec_time": "max(max_ms)",
		"mean_exec_time":   "sum(sum_ms) / sum(calls)",
		"stddev_exec_time": "sqrt(greatest(sum(squares_ms) / sum(calls) - power(sum(sum_ms) / sum(calls), 2), 0))",
		"rows":             "sum(row_count)", "shared_blks_hit": "NULL", "shared_blks_read": "NULL",
		"stats_since": "min(first_call)", "errors": "sum(errors)", "last_call": "max(last_call)",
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
	table := meta.InternalNamed(v.table)
	if table == nil {
		return nil, nil
	}
	var outputs []string
	for _, i := range scan.Projection {
		c := &scan.Table.Columns[i]
		value := cmp.Or(v.exprs[c.Name], c.Name)
		if c.Name == "dbid" {
			value = fmt.Sprint(databaseOID())
		}
		outputs = append(outputs, fmt.Sprintf("CAST(%s AS %s)", value, catalog.TypeName(c.Type)))
	}
	outputs = append(outputs, "true") // The scan may need no column.
	oldest := walltime.Now().Add(-time.Duration(table.TTL.Nanos)).UTC().Format(time.RFC3339Nano)
	where := fmt.Sprintf("%s >= '%s'", table.Columns[1].Name, oldest)
	if !who.Superuser {
		user, _ := meta.User(who.User)
		where += fmt.Sprintf(" AND user_id = %d AND user_name = %s", user.ID, sqllex.QuoteString(who.User))
	}
	root, err := bindQuery(ctx, fmt.Sprintf("SELECT %s FROM stored WHERE %s %s", strings.Join(outputs, ", "), where, v.tail(meta)), table)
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

// oneTable is a catalog in which every name means the same table.
type oneTable struct{ table *catalog.Table }

func (c oneTable) Table(context.Context, string, string) (*catalog.Table, error) { return c.table, nil }
func (c oneTable) TableNames(context.Context, string) []string                   { return nil }

func bindQuery(ctx context.Context, text string, table *catalog.Table) (planner.Node, error) {
	statements, err := sql.Parse(text)
	if err != nil {
		return nil, err
	}
	bound, err := sql.Bind(ctx, statements[0], oneTable{table}, nil)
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
