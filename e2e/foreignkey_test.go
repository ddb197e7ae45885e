package e2e

import (
	"encoding/csv"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

func TestForeignKeysThroughFlightSQL(t *testing.T) {
	t.Parallel()
	server, ctx := harness.StartDev(t, ":memory:"), harness.Context(t)
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, `CREATE TABLE p (k BIGINT PRIMARY KEY, u BIGINT UNIQUE);
		CREATE TABLE c (k BIGINT PRIMARY KEY, u BIGINT CONSTRAINT by_key REFERENCES p ON DELETE SET NULL ON UPDATE RESTRICT)`)

	t.Run("ingest", func(t *testing.T) {
		// ingest sends the rows (k, k + shift) for k from first to last.
		ingest := func(want, table string, mode client.Mode, conflict client.Conflict, first, last, shift int64) {
			t.Helper()
			schema := arrow.NewSchema([]arrow.Field{{Name: "k", Type: arrow.PrimitiveTypes.Int64}, {Name: "u", Type: arrow.PrimitiveTypes.Int64}}, nil)
			b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
			for k := first; k <= last; k++ {
				b.Field(0).(*array.Int64Builder).Append(k)
				b.Field(1).(*array.Int64Builder).Append(k + shift)
			}
			rows, err := array.NewRecordReader(schema, []arrow.RecordBatch{b.NewRecordBatch()})
			harness.NoError(t, err)
			if _, err = c.IngestOnConflict(ctx, client.Table{Name: table}, mode, conflict, rows); err == nil && want != "" || err != nil && harness.SQLState(err) != want {
				t.Fatalf("rows %d to %d into %s: %v, want %q", first, last, table, err, want)
			}
		}
		ingest("", "p", client.Append, client.FailOnConflict, 1, 50_000, 0)
		for _, begin := range []bool{false, true} {
			if begin {
				harness.MustExec(t, c, "BEGIN")
			}
			ingest("23503", "c", client.Append, client.FailOnConflict, 0, 3, 0)
			ingest("23503", "c", client.Append, client.FailOnConflict, 1, 50_000, 1)
		}
		ingest("", "c", client.Append, client.FailOnConflict, 1, 50_000, 0)
		harness.MustExec(t, c, "COMMIT")
		ingest("", "c", client.Append, client.IgnoreOnConflict, 1, 3, -9) // Rows that are left out need no parent.
		ingest("23503", "c", client.Append, client.ReplaceOnConflict, 1, 3, -9)
		ingest("", "p", client.Append, client.ReplaceOnConflict, 1, 3, -9)
		ingest("2BP01", "p", client.Replace, client.FailOnConflict, 1, 3, 0)
		harness.MustExec(t, c, "ALTER TABLE c ADD COLUMN v BIGINT CONSTRAINT by_unique REFERENCES p (u)")
		ingest("0A000", "p", client.Append, client.ReplaceOnConflict, 1, 3, 0)
		harness.ExpectRows(t, c, "SELECT count(*), min(c.u), min(p.u) FROM c JOIN p ON p.k = c.u", "50000,1,-8")
	})

	t.Run("SHOW CREATE TABLE", func(t *testing.T) {
		harness.MustExec(t, c, `CREATE SCHEMA "Odd"; CREATE TABLE "Odd".root (k INT PRIMARY KEY);
			CREATE TABLE staff (id INT, boss INT, "Root" INT REFERENCES "Odd".root ON UPDATE SET DEFAULT);
			CREATE UNIQUE INDEX ON staff (id); ALTER TABLE staff ADD FOREIGN KEY (boss) REFERENCES staff (id)`)
		shown := func() string {
			rows, err := harness.Query(ctx, c, "SHOW CREATE TABLE staff")
			harness.NoError(t, err)
			fields, err := csv.NewReader(strings.NewReader(strings.Join(rows, "\n"))).Read()
			harness.NoError(t, err)
			return fields[0]
		}
		first := shown()
		harness.MustExec(t, c, "DROP TABLE staff; "+first)
		if again := shown(); again != first || strings.Count(first, "FOREIGN KEY") != 2 {
			t.Errorf("%s\nmakes\n%s", first, again)
		}
	})

	t.Run("load", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "staff.csv")
		harness.NoError(t, os.WriteFile(file, []byte("id\n1\n"), 0o600))
		if _, notices, code := harness.Command(t, "", "load", file, "--addr", server.Flight, "--table", "staff", "--mode", "replace"); code != 0 || !strings.Contains(notices, "foreign keys are not kept") {
			t.Errorf("exit code %d: %s", code, notices)
		}
	})

	t.Run("listings", func(t *testing.T) {
		raw := sqlClient(t, server.Flight)
		list := func(info *flight.FlightInfo, err error) (rows []string) {
			t.Helper()
			harness.NoError(t, err)
			r, err := raw.DoGet(ctx, info.Endpoint[0].Ticket)
			harness.NoError(t, err)
			defer r.Release()
			for r.Next() {
				for row := range int(r.RecordBatch().NumRows()) {
					var values []string
					for _, column := range r.RecordBatch().Columns() {
						values = append(values, column.ValueStr(row))
					}
					rows = append(rows, strings.Join(values, " "))
				}
			}
			harness.NoError(t, r.Err())
			return rows
		}
		parent, child := flightsql.TableRef{Table: "p"}, flightsql.TableRef{DBSchema: new("public"), Table: "c"}
		want := []string{"skein public p k skein public c u 1 by_key p_pkey 1 2", "skein public p u skein public c v 1 by_unique p_u_key 3 3"}
		for _, got := range [][]string{list(raw.GetImportedKeys(ctx, child)), list(raw.GetExportedKeys(ctx, parent)), list(raw.GetCrossReference(ctx, parent, child))} {
			if !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		if got := slices.Concat(list(raw.GetImportedKeys(ctx, parent)), list(raw.GetExportedKeys(ctx, child)), list(raw.GetCrossReference(ctx, child, parent))); len(got) > 0 {
			t.Errorf("the other direction has %q", got)
		}
	})
}

// Writers keep making and mending a violation while a constraint is added. Once it is there, no
// snapshot has the violation.
func TestConstraintsAddedUnderWriters(t *testing.T) {
	t.Parallel()
	server, ctx := harness.StartDev(t, ":memory:"), harness.Context(t)
	admin := harness.Dial(t, server.Flight)
	harness.MustExec(t, admin, "CREATE TABLE p (k INT PRIMARY KEY); CREATE TABLE c (k INT); INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)")
	for _, test := range []struct{ constraint, state, spoil, mend, violations string }{
		{"UNIQUE (k)", "23505", "INSERT INTO c VALUES (2), (2)", "DELETE FROM c WHERE k = 2", "SELECT count(*) FROM c WHERE k = 2"},
		{"FOREIGN KEY (k) REFERENCES p", "23503", "DELETE FROM p", "INSERT INTO p VALUES (1) ON CONFLICT DO NOTHING", "SELECT count(*) FROM c WHERE k NOT IN (TABLE p)"},
	} {
		var over atomic.Bool
		var refused atomic.Int64
		var writer sync.WaitGroup
		c := harness.Dial(t, server.Flight)
		writer.Go(func() {
			for !over.Load() {
				for _, statement := range []string{test.spoil, test.mend} {
					switch _, err := c.Exec(ctx, statement); {
					case err == nil || harness.SQLState(err) == "40001":
					case harness.SQLState(err) == test.state && statement == test.spoil:
						refused.Add(1)
					default:
						t.Errorf("%s: %v", statement, err)
						return
					}
				}
			}
		})
		stop := func() { over.Store(true); writer.Wait() }
		t.Cleanup(stop)
		for added := 0; added < 5; {
			if _, err := admin.Exec(ctx, "ALTER TABLE c ADD CONSTRAINT x "+test.constraint); err != nil {
				if harness.SQLState(err) != test.state {
					t.Fatal(err)
				}
				continue
			}
			for before := refused.Load(); refused.Load() == before && !t.Failed(); {
				harness.ExpectRows(t, admin, test.violations, "0")
			}
			harness.MustExec(t, admin, "ALTER TABLE c DROP CONSTRAINT x")
			added++
		}
		stop()
	}
}
