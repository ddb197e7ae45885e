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

	"skein/e2e/internal/harness"
	"skein/e2e/internal/slt"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
	"skein/internal/testing/testtier"
)

// TestSLT runs the suites of testdata/slt. SKEIN_ADDR names a running server to use;
// the tables of a suite then stay, and are in the way of a second run.
func TestSLT(t *testing.T) {
	t.Parallel()
	if address := os.Getenv("SKEIN_ADDR"); address != "" {
		forEachSuite(t, allSuites, func(t *testing.T, _ string, records []slt.Record) {
			checkRecords(t, harness.Dial(t, address), records, checkOnce)
		})
		return
	}
	runSuites(t, allSuites, startSuiteDev, slices.Clone, checkOnce)
}

// ownServer marks a suite that changes roles or cluster settings, and so cannot share its server.
const ownServer = "# own server"

// runSuites runs the suites one after the other on one server, which is emptied after each.
func runSuites(t *testing.T, suites *regexp.Regexp, start func(*testing.T) (address string), adapt func([]slt.Record) []slt.Record, check recordCheck) {
	shared := start(t)
	forEachSuite(t, suites, func(t *testing.T, text string, records []slt.Record) {
		address := shared
		if strings.Contains(text, ownServer) {
			address = start(t)
		} else {
			t.Cleanup(func() { dropEverything(t, harness.Dial(t, shared)) })
		}
		c := harness.Dial(t, address)
		checkRecords(t, c, adapt(records), check)
		// adapt may have cut the suite off inside a transaction, and a Flight session outlives its connection.
		_, _ = c.Exec(harness.Context(t), "ROLLBACK") // It fails if the suite has ended its session.
	})
}

// dropEverything drops all schemas, and the contents of the schema public.
func dropEverything(t *testing.T, c *client.Client) {
	for _, objects := range []string{
		`SELECT 'SCHEMA', quote_ident(schema_name) FROM information_schema.schemata WHERE schema_name NOT IN ('public', 'skein', 'pg_catalog', 'information_schema') AND schema_name NOT LIKE 'pg_temp%'`,
		`SELECT replace(table_type, 'BASE ', ''), quote_ident(table_name) FROM information_schema.tables WHERE table_schema = 'public'`,
		`SELECT 'SEQUENCE', quote_ident(sequence_name) FROM information_schema.sequences WHERE sequence_schema = 'public'`,
		`SELECT 'FUNCTION', quote_ident(proname) || '(' || pg_get_function_identity_arguments(oid) || ')' FROM pg_proc WHERE pronamespace = 'public'::regnamespace`,
		`SELECT 'TYPE', quote_ident(typname) FROM pg_type WHERE typtype = 'e' AND typnamespace = 'public'::regnamespace`,
	} {
		found, err := flightDatabase{c}.Run(harness.Context(t), objects)
		harness.NoError(t, err)
		for _, row := range found.Rows {
			harness.MustExec(t, c, fmt.Sprintf("DROP %s IF EXISTS %s CASCADE", row[0], row[1]))
		}
	}
	// Dropped tables are bounded in number, and a suite may list its own. A VACUUM takes a second in a cluster.
	dropped, err := harness.Query(harness.Context(t), c, "SELECT table_id FROM skein.table_history")
	harness.NoError(t, err)
	if len(dropped) > 30 {
		harness.MustExec(t, c, "VACUUM")
	}
	harness.ExpectRows(t, c, "SELECT table_name FROM skein.tables WHERE table_schema NOT LIKE 'pg_temp%'")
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
// Three clusters share the suites by their names, because one would outlast all other tests.
func TestSLTOnCluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for name, first := range map[string]string{"a-f": "[a-f]", "g-r": "[g-r]", "s-z": "[^a-r]"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSuites(t, regexp.MustCompile("^"+first), startSuiteCluster, inTablets, checkOnce)
		})
	}
}

func startSuiteCluster(t *testing.T) (address string) {
	cluster, _ := harness.StartFaultyCluster(t)
	harness.AwaitNodes(t, harness.Dial(t, cluster.Flight), harness.Workers)
	return cluster.Flight
}

// inTablets adapts a suite to tables of several tablets.
func inTablets(records []slt.Record) []slt.Record {
	records = slices.DeleteFunc(records, func(r slt.Record) bool { return r.Kind == slt.Query && strings.Contains(r.SQL, oneTablet) })
	for i, r := range records {
		records[i].SQL = withTablets(r.SQL)
		records[i].Sort = r.Sort || !orderBy.MatchString(r.SQL)
	}
	return records
}

// remember ends a query of one value, such as a time. Later records of the suite have it as '@NAME'.
const remember = " -- remember "

// recordCheck runs a record, and returns what is wrong with the answer.
type recordCheck func(context.Context, *client.Client, slt.Record) error

func checkOnce(ctx context.Context, c *client.Client, r slt.Record) error {
	return r.Check(ctx, flightDatabase{c})
}

func checkRecords(t *testing.T, c *client.Client, records []slt.Record, check recordCheck) {
	checkRecordsIn(t, flightDatabase{c}, records, func(ctx context.Context, r slt.Record) error { return check(ctx, c, r) })
}

func checkRecordsIn(t *testing.T, db slt.Database, records []slt.Record, check func(context.Context, slt.Record) error) {
	var values []string
	for _, r := range records {
		if values != nil {
			r.SQL = strings.NewReplacer(values...).Replace(r.SQL)
		}
		if query, name, ok := strings.Cut(r.SQL, remember); ok {
			found, err := db.Run(harness.Context(t), query)
			harness.NoError(t, err)
			values = append(values, "'@"+name+"'", "'"+found.Rows[0][0]+"'")
			continue
		}
		if err := check(harness.Context(t), r); err != nil {
			t.Errorf("line %d: %s\n%v", r.Line, r.SQL, err)
		}
	}
}

var allSuites = regexp.MustCompile("")

func forEachSuite(t *testing.T, suites *regexp.Regexp, run func(t *testing.T, text string, records []slt.Record)) {
	files, err := filepath.Glob("testdata/slt/*.slt")
	files = slices.DeleteFunc(files, func(file string) bool { return !suites.MatchString(filepath.Base(file)) })
	if err != nil || len(files) == 0 {
		t.Fatalf("no suites: %v", err)
	}
	for _, file := range testtier.SelectParts(t, files) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			records, err := slt.Parse(string(text))
			if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			run(t, string(text), records)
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
