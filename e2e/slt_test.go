package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/e2e/internal/slt"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
	"skein/internal/testtier"
)

// TestSLT runs the suites of testdata/slt, each against a server of its own.
// SKEIN_ADDR names a running one to use instead; its tables are then in the
// way of a second run.
func TestSLT(t *testing.T) {
	t.Parallel()
	forEachSuite(t, func(t *testing.T, records []slt.Record) {
		address := os.Getenv("SKEIN_ADDR")
		if address == "" {
			address = startDev(t, ":memory:").flight
		}
		checkRecords(t, dial(t, address), records)
	})
}

var (
	createTable = regexp.MustCompile(`(?is)^create table [\w." ]+\(.*\)$`)
	firstColumn = regexp.MustCompile(`(?i)^[^(]*\(\s*([\w"]+) (int|integer|bigint|text)[ ,)]`)
	ownLayout   = regexp.MustCompile(`(?i)\bwith\s*\(|partition by|\b(select|values)\b|;`)
	orderBy     = regexp.MustCompile(`(?i)order by`)
)

// oneTablet marks SQL that depends on the layout. The cluster run skips such a
// query, and leaves such a CREATE TABLE unchanged.
const oneTablet = "-- one tablet"

// withTablets gives three tablets to a CREATE TABLE that does not choose its layout.
// A table without a key is partitioned by its first column, if that has a simple type.
func withTablets(sql string) string {
	const options = " WITH (tablets = 3, replicas = 1)"
	if !createTable.MatchString(sql) || ownLayout.MatchString(sql) || strings.Contains(sql, oneTablet) {
		return sql
	}
	if strings.Contains(strings.ToLower(sql), "primary key") {
		return sql + options
	}
	if m := firstColumn.FindStringSubmatch(sql); m != nil {
		return sql + " PARTITION BY HASH (" + m[1] + ")" + options
	}
	return sql
}

// TestSLTOnCluster runs the suites on three workers, with tables of several tablets.
func TestSLTOnCluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	forEachSuite(t, func(t *testing.T, records []slt.Record) {
		records = slices.DeleteFunc(records, func(r slt.Record) bool { return r.Kind == slt.Query && strings.Contains(r.SQL, oneTablet) })
		for i, r := range records {
			records[i].SQL = withTablets(r.SQL)
			records[i].Sort = r.Sort || !orderBy.MatchString(r.SQL)
		}
		cluster, _ := startFaultyCluster(t)
		c := dial(t, cluster.flight)
		awaitNodes(t, c, 3)
		checkRecords(t, c, records)
	})
}

func checkRecords(t *testing.T, c *client.Client, records []slt.Record) {
	for _, r := range records {
		if err := r.Check(testContext(t), flightDatabase{c}); err != nil {
			t.Errorf("line %d: %s\n%v", r.Line, r.SQL, err)
		}
	}
}

func forEachSuite(t *testing.T, run func(*testing.T, []slt.Record)) {
	files, err := filepath.Glob("testdata/slt/*.slt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no suites: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			records, err := slt.Parse(string(text))
			if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			run(t, records)
		})
	}
}

// flightDatabase runs statements over Flight SQL. Of every result it checks,
// besides, that what was streamed is what was announced.
type flightDatabase struct{ client *client.Client }

var sqlstateText = regexp.MustCompile(`\(SQLSTATE ([0-9A-Z]{5})`)

func (d flightDatabase) Run(ctx context.Context, sql string) (*slt.Result, error) {
	result, err := d.run(ctx, sql)
	if err == nil {
		return result, nil
	}
	if code := sqlstateText.FindStringSubmatch(err.Error()); code != nil {
		return nil, &slt.Refusal{Code: code[1], Err: err}
	}
	return nil, err
}

func (d flightDatabase) run(ctx context.Context, sql string) (*slt.Result, error) {
	r, err := d.client.Run(ctx, sql)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if r.Schema() == nil {
		return &slt.Result{Changed: r.Affected()}, nil
	}
	result := &slt.Result{}
	for _, f := range r.Schema().Fields() {
		result.Columns += columnLetter(f.Type)
	}
	for {
		b, err := r.Next()
		if err != nil || b == nil {
			return result, err
		}
		if err := announced(r.Schema(), b); err != nil {
			return nil, err
		}
		for row := range int(b.NumRows()) {
			cells := make([]string, b.NumCols())
			for i, c := range b.Columns() {
				cells[i] = cell(c, row)
			}
			result.Rows = append(result.Rows, cells)
		}
	}
}

func columnLetter(dt arrow.DataType) string {
	switch {
	case arrow.IsInteger(dt.ID()):
		return "I"
	case arrow.IsFloating(dt.ID()), arrow.IsDecimal(dt.ID()):
		return "R"
	}
	return "T"
}

func cell(column arrow.Array, row int) string {
	text, ok := render.Cell(column, row)
	switch {
	case !ok:
		return "NULL"
	case text == "":
		return "(empty)"
	}
	return text
}

// announced compares a batch with the schema that the client was told.
func announced(schema *arrow.Schema, b arrow.RecordBatch) error {
	if !sameColumns(b.Schema(), schema) {
		return fmt.Errorf("streamed %v, announced %v", b.Schema(), schema)
	}
	for i, f := range schema.Fields() {
		c := b.Column(i)
		if !f.Nullable && c.NullN() > 0 {
			return fmt.Errorf("column %q holds NULL and was announced without", f.Name)
		}
		dt, decimal := f.Type.(*arrow.Decimal128Type)
		if !decimal {
			continue
		}
		for row := range c.Len() {
			if digits := countDigits(c.ValueStr(row)); !c.IsNull(row) && digits > int(dt.Precision) {
				return fmt.Errorf("column %q of %v holds %s", f.Name, dt, c.ValueStr(row))
			}
		}
	}
	return nil
}

// sameColumns reports whether a stream has the columns that were announced. It does
// not describe them as the announcement does.
func sameColumns(streamed, announced *arrow.Schema) bool {
	return slices.EqualFunc(streamed.Fields(), announced.Fields(), func(a, b arrow.Field) bool {
		return a.Name == b.Name && a.Nullable == b.Nullable && arrow.TypeEqual(a.Type, b.Type)
	})
}

// countDigits counts the digits of a number from its first significant one on.
func countDigits(number string) int {
	n := 0
	for _, c := range number {
		if c >= '0' && c <= '9' && (n > 0 || c != '0') {
			n++
		}
	}
	return n
}
