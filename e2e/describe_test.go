package e2e

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/e2e/internal/harness"
)

func TestDescribe(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	runScript(t, server.Flight, []scriptStep{
		{"SHOW TABLES", ""},
		{"CREATE SCHEMA sales", ""},
		{"CREATE TABLE sales.orders (day DATE, id BIGINT, PRIMARY KEY (id, day))", ""},
		{"CREATE TABLE t (a INT PRIMARY KEY, b VARCHAR(5) NOT NULL DEFAULT 'x')", ""},
		{"CREATE TEMP TABLE t (c BOOLEAN)", ""},
		{"SHOW TABLES", "pg_temp,t public,t sales,orders"},
		{"SHOW SCHEMAS", "public sales"},
		{"SHOW DATABASES", "skein"},
		{"DESCRIBE t", "c,boolean,true,,"},
		{"DESC pg_temp.t", "c,boolean,true,,"},
		{"SHOW COLUMNS FROM public.t", "a,integer,false,,1 b,varchar(5),false,'x',"},
		{"DESCRIBE orders", "42P01"},
		{"SET search_path = sales", ""},
		{"DESCRIBE TABLE orders", "day,date,false,,2 id,bigint,false,,1"},
		{"DESCRIBE information_schema.information_schema_catalog_name", "catalog_name,text,true,,"},
		{"SHOW CREATE TABLE skein.tables", "42809"},
		{"DESCRIBE SELECT count(*) AS n, max(day) FROM orders", "n,bigint,false max,date,true"},
		{"DROP TABLE pg_temp.t", ""},
		{"DESCRIBE t", "42P01"},
	})
	c := harness.Dial(t, server.Flight)
	lines, err := harness.Query(harness.Context(t), c, "SHOW CREATE TABLE t")
	if err != nil || !strings.HasPrefix(lines[0], `"CREATE TABLE public.t (`) {
		t.Errorf("SHOW CREATE TABLE: %q, %v", lines, err)
	}
}

// Clients learn the columns of a description before they run it, and what it says
// follows the table.
func TestDescribePrepared(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c, ctx := sqlClient(t, server.Flight), harness.Context(t)
	mustExecute(t, c, "CREATE TABLE t (a INT PRIMARY KEY)")
	want := []string{"column_name", "type", "nullable", "default_value", "primary_key"}
	described, err := c.GetExecuteSchema(ctx, "DESCRIBE t")
	if err != nil {
		t.Fatal(err)
	}
	prepared, err := c.Prepare(ctx, "DESCRIBE t")
	if err != nil {
		t.Fatal(err)
	}
	for rows := int64(1); rows <= 2; rows++ {
		info, err := prepared.Execute(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := fetched(ctx, c, info); got != rows || err != nil {
			t.Errorf("%d columns, %v, want %d", got, err, rows)
		}
		for what, schema := range map[string][]byte{"GetSchema": described.Schema, "GetFlightInfo": info.Schema} {
			var names []string
			for _, f := range schemaOf(t, schema).Fields() {
				names = append(names, f.Name)
			}
			if diff := cmp.Diff(want, names); diff != "" {
				t.Errorf("%s (-want +got):\n%s", what, diff)
			}
		}
		mustExecute(t, c, "ALTER TABLE t ADD COLUMN IF NOT EXISTS b TEXT")
	}
}
