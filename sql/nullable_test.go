package sql_test

import (
	"testing"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/planner"
)

// A call follows its argument into nullability, unless the registry says that it is never NULL.
func TestRewrittenCallsFollowTheRegistry(t *testing.T) {
	for _, name := range scalar.Names() {
		call := &planner.Call{Func: name, Args: []planner.Expr{&planner.Column{DataType: catalog.Integer}}, DataType: catalog.Integer}
		rewritten := planner.MapColumns(call, func(c *planner.Column) planner.Expr { return &planner.Column{DataType: c.DataType, Null: true} })
		fn := scalar.Lookup(name)
		if fn.Name != name || fn.Internal || len(fn.Overloads[0].Params) == 0 {
			continue
		}
		if rewritten.Nullable() == fn.NeverNull {
			t.Errorf("%s: nullable is %t after a rewrite, and NeverNull is %t", name, rewritten.Nullable(), fn.NeverNull)
		}
	}
}

// Grouping sets make exactly those results nullable that a NULL key can make NULL.
func TestNullabilityUnderGroupingSets(t *testing.T) {
	for value, want := range map[string]bool{
		"n_nationkey + 1":                                     true,
		"NOT (upper(n_name) LIKE 'A%')":                       true,
		"coalesce(n_nationkey, -n_nationkey)":                 true,
		"NOT (n_nationkey + (SELECT 1) BETWEEN 1 AND 2)":      true,
		"n_nationkey NOT IN (SELECT r_regionkey FROM region)": true,
		"coalesce(n_name, 'all') || '!'":                      false,
		"concat(n_name, '!')":                                 false,
		"NOT (n_name IS NULL)":                                false,
		"ARRAY[n_nationkey]":                                  false,
		"count(*) + grouping(n_name)":                         false,
		"1 NOT IN (SELECT r_regionkey FROM region)":           false,
	} {
		text := "SELECT " + value + " FROM nation GROUP BY ROLLUP (n_nationkey, n_name)"
		field := optimized(t, text, newTPCHCluster(t, 1).tables, emptyTables{}).Schema().Field(0)
		if field.Nullable != want {
			t.Errorf("%s: nullable is %t", text, field.Nullable)
		}
	}
}
