package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc/metadata"

	"skein/e2e/internal/harness"
)

// grafanaMacros are what Grafana's data source for Flight SQL makes of its macros
// for ten minutes in steps of one.
var grafanaMacros = []struct{ macro, text string }{
	{`\$__dateBin\((\w+)\)`, "date_bin(interval '60 second', $1, timestamp '1970-01-01T00:00:00Z')"},
	{`\$__timeRange\((\w+)\)`, "$1 >= '2024-03-01T10:00:00Z' AND $1 <= '2024-03-01T10:10:00Z'"},
	{`\$__timeFrom`, "cast('2024-03-01T10:00:00Z' as timestamp)"},
	{`\$__timeTo`, "cast('2024-03-01T10:10:00Z' as timestamp)"},
}

// TestGrafana makes the calls of Grafana's data source for Flight SQL, and runs the queries of two
// panels. The data source reads timestamps as nanoseconds and knows few types.
func TestGrafana(t *testing.T) {
	t.Parallel()
	queries := []string{
		`SELECT CAST($__dateBin(seen) AS TIMESTAMP(9)) AS time, species, count(*) AS geese, CAST(avg(mass) AS DOUBLE PRECISION) AS mass
		FROM sightings WHERE seen >= $__timeFrom AND seen < $__timeTo GROUP BY 1, 2 ORDER BY 1`,
		`SELECT CAST(date_trunc('hour', seen) AS TIMESTAMP(9)) AS time, CAST(sum(mass) AS DOUBLE PRECISION) AS mass
		FROM sightings WHERE $__timeRange(seen) GROUP BY 1 ORDER BY 1`,
	}
	server := harness.StartDev(t, ":memory:")
	shell := harness.Dial(t, server.Flight)
	harness.MustExec(t, shell, "CREATE TABLE sightings (seen TIMESTAMP, species TEXT, mass DECIMAL(6,2))")
	harness.MustExec(t, shell, `INSERT INTO sightings VALUES ('2024-03-01 10:00:01', 'greylag', 3.5), ('2024-03-01 10:00:59', 'greylag', 4.5),
		('2024-03-01 10:01:00', 'bean', 2.75), ('2024-03-01 11:00:00', 'bean', 3)`)

	c := sqlClient(t, server.Flight)
	ctx := metadata.AppendToOutgoingContext(harness.Context(t), "database", "skein")
	for _, text := range queries {
		for _, m := range grafanaMacros {
			text = regexp.MustCompile(m.macro).ReplaceAllString(text, m.text)
		}
		info, err := c.Execute(ctx, text)
		if err != nil || len(info.Endpoint) != 1 {
			t.Errorf("%s: %v, %v", text, info, err)
			continue
		}
		rows, err := c.DoGet(ctx, info.Endpoint[0].Ticket)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		for _, f := range rows.Schema().Fields() {
			if !slices.Contains([]arrow.Type{arrow.TIMESTAMP, arrow.STRING, arrow.INT64, arrow.FLOAT64}, f.Type.ID()) {
				t.Errorf("%s: the data source cannot read %s of type %s", text, f.Name, f.Type)
			}
		}
		if !rows.Next() {
			t.Fatalf("%s: no rows, %v", text, rows.Err())
		}
		at := rows.Schema().FieldIndices("time")
		if len(at) != 1 {
			t.Fatalf("%s: no column is called time", text)
		}
		// As the data source does, without a look at the type's unit.
		first := rows.RecordBatch().Column(at[0]).(*array.Timestamp).Value(0).ToTime(arrow.Nanosecond)
		if want := time.Date(2024, 3, 1, 10, 0, 0, 0, time.UTC); !first.Equal(want) {
			t.Errorf("%s: the data source reads %v, not %v", text, first, want)
		}
		rows.Release()
	}

	tables, err := c.GetTables(ctx, &flightsql.GetTablesOpts{TableTypes: []string{"BASE TABLE", "table"}})
	if err != nil {
		t.Fatal(err)
	}
	if got := stringsIn(t, c, tables, "table_name"); !slices.Equal(got, []string{"sightings"}) {
		t.Errorf("its builder lists the tables %q", got)
	}
	name := "sightings"
	columns, err := c.GetTables(ctx, &flightsql.GetTablesOpts{TableNameFilterPattern: &name, IncludeSchema: true})
	if err != nil {
		t.Fatal(err)
	}
	if got := stringsIn(t, c, columns, "table_schema"); len(got) != 1 || !strings.Contains(got[0], "seen") {
		t.Errorf("its builder finds no columns in %q", got)
	}
	sqlInfo, err := c.GetSqlInfo(ctx, nil)
	if err != nil || len(sqlInfo.Endpoint) != 1 {
		t.Errorf("SqlInfo: %v, %v", sqlInfo, err)
	}
}

// stringsIn reads a column of a result as the data source does: bytes as texts, too.
func stringsIn(t *testing.T, c *flightsql.Client, info *flight.FlightInfo, column string) []string {
	t.Helper()
	rows, err := c.DoGet(harness.Context(t), info.Endpoint[0].Ticket)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Release()
	var out []string
	for rows.Next() {
		data := rows.RecordBatch().Column(rows.Schema().FieldIndices(column)[0]).Data()
		texts := array.NewStringData(data)
		for i := range texts.Len() {
			out = append(out, strings.Clone(texts.Value(i)))
		}
		texts.Release()
	}
	if rows.Err() != nil {
		t.Fatal(rows.Err())
	}
	return out
}
