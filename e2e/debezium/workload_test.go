package debezium

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// column is a column of the source, with the SQL expressions from which the workload draws its values.
type column struct {
	name, definition string
	values           []string
}

// table is a table of the source. A number identifies each of its rows.
type table struct {
	name    string
	key     []column // the only value of each is a format of the row's number
	columns []column
	setup   string   // runs only in the source
	units   []string // the flags for its times in records without schemas
}

// large is a text that PostgreSQL stores outside its row, because it does not compress.
const large = "(SELECT string_agg(md5(random()::text), '') FROM generate_series(1, 150))"

var id = []column{{"id", "integer", []string{"%d"}}}

const createEnum = "CREATE TYPE mood AS ENUM ('calm', 'very glad')"

var tables = []table{
	{name: "kinds", key: id, units: []string{"--epoch-unit", "us,time3=ms,stamp3=ms"}, columns: []column{
		nullable("flag", "boolean", "true", "false"),
		nullable("small", "smallint", "-32768", "32767"),
		nullable("medium", "integer", "-2147483648", "0", "2147483647"),
		nullable("big", "bigint", "-9223372036854775808", "9007199254740993", "9223372036854775807"),
		nullable("single", "real", "0.1", "-3.4028235e38", "1e-45", "NaN", "Infinity"),
		nullable("wide", "double precision", "0.30000000000000004", "1.7976931348623157e308", "5e-324", "-0", "NaN", "-Infinity"),
		nullable("price", "numeric(12,2)", "0", "-0.01", "1.28", "9999999999.99"),
		nullable("exact", "numeric(38,10)", "-9999999999999999999999999999.9999999999", "0.0000000001"),
		nullable("plain", "numeric", "0", "-12.5", "1234567890123456.123456789"),
		nullable("words", "text", "", "null", `a "b" \ ü 😀`, "two\nlines", "1234", `{"a": 1}`),
		nullable("short", "varchar(10)", "ten chars.", " a "),
		nullable("padded", "char(5)", "ab", "abcde"),
		nullable("bytes", "bytea", "", `\x00ff10`, "text"),
		nullable("day", "date", "1969-12-31", "2024-02-29", "0044-03-15 BC", "9999-12-31", "infinity", "-infinity"),
		nullable("time6", "time", "00:00", "23:59:59.999999", "24:00"),
		nullable("time3", "time(3)", "00:00:00.001", "12:34:56.789"),
		nullable("stamp6", "timestamp", "1969-12-31 23:59:59.999999", "2026-03-29 02:30:00.000001", "9999-12-31 23:59:59", "infinity", "-infinity"),
		nullable("stamp3", "timestamp(3)", "1500-01-01 00:00:00.001", "2026-01-02 03:04:05.678", "infinity", "-infinity"),
		nullable("moment", "timestamptz", "2026-01-02 03:04:05.678901+05:30", "1600-01-01 00:00+00", "infinity", "-infinity"),
		nullable("span", "interval", "0", "-00:00:00.000001", "100:02:03.5"),
		nullable("token", "uuid", "00000000-0000-0000-0000-000000000000", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"),
		nullable("written", "json", `{"a": [1.50], "b": 1}`, `"text"`, "null", "12"),
		nullable("parsed", "jsonb", `{"b": {"c": null}, "a": 12345678901234567890}`, `"12"`, "null", "[]"),
		nullable("feeling", "mood", "calm", "very glad"),
		nullable("host", "inet", "192.0.2.1", "2001:db8::1/64"),
		nullable("network", "cidr", "192.0.2.0/24"),
		nullable("numbers", "integer[]", "{}", "{1,NULL,-3}"),
		nullable("labels", "text[]", "{}", `{"a,b","",NULL,"NULL"}`),
		nullable("prices", "numeric(6,2)[]", "{1.50,-0.01,NULL}"),
		nullable("days", "date[]", "{1969-12-31,2026-01-02}"),
		nullable("moments", "timestamptz[]", `{"2026-01-02 03:04:05.678901+00"}`),
		nullable("tokens", "uuid[]", "{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}"),
	}},
	// An update that leaves a TOAST value unchanged sends a placeholder for it.
	{name: "documents", key: id, columns: []column{
		{"revision", "integer NOT NULL", []string{"(random() * 1e6)::integer"}},
		{"body", "text", []string{large, large, "'short'", "NULL"}},
		{"image", "bytea", []string{large + "::bytea", "NULL"}},
		{"tree", "jsonb", []string{"jsonb_build_object('a', " + large + ")", "NULL"}},
		{"pages", "text[]", []string{"ARRAY['a', " + large + "]", "NULL"}},
		{"counts", "bigint[]", []string{"(SELECT array_agg((random() * 1e18)::bigint) FROM generate_series(1, 400))", "NULL"}},
		{"tokens", "uuid[]", []string{"(SELECT array_agg(md5(random()::text)::uuid) FROM generate_series(1, 200))", "NULL"}},
	}},
	// Its events have the whole old row.
	{name: "lines", setup: "ALTER TABLE lines REPLICA IDENTITY FULL",
		key: []column{{"region", "text", []string{"'r' || %d %% 3"}}, {"number", "bigint", []string{"%d / 3"}}},
		columns: []column{
			{"amount", "bigint NOT NULL CHECK (amount > 0)", []string{"1 + (random() * 1e6)::bigint"}},
			{"note", "text", []string{large, "'short'", "NULL"}},
		}},
	accounts,
}

// accounts gets addedColumns in the middle of the workload.
var accounts = table{name: "accounts", key: id, columns: []column{{"balance", "integer NOT NULL", []string{"(random() * 1e6)::integer"}}}}

var addedColumns = []column{
	{"plan", "text NOT NULL DEFAULT 'free'", []string{"'paid'", "DEFAULT"}},
	{"seats", "integer DEFAULT 5", []string{"0", "DEFAULT"}},
	{"active", "boolean NOT NULL DEFAULT true", []string{"false", "DEFAULT"}},
	{"credit", "numeric(8,2) DEFAULT 1.50", []string{"-7.25", "DEFAULT"}},
	{"since", "date DEFAULT '2020-02-03'", []string{"'2026-01-01'", "DEFAULT"}},
	nullable("remark", "text", "new"),
}

// nullable is a column whose values are NULL and the given texts.
func nullable(name, definition string, texts ...string) column {
	c := column{name, definition, []string{"NULL"}}
	for _, text := range texts {
		c.values = append(c.values, "$$"+text+"$$")
	}
	return c
}

func join(columns []column, text func(column) string) string {
	var texts []string
	for _, c := range columns {
		texts = append(texts, text(c))
	}
	return strings.Join(texts, ", ")
}

func names(columns []column) string { return join(columns, func(c column) string { return c.name }) }

func (c column) declaration() string { return c.name + " " + c.definition }

func (t table) create() string {
	return fmt.Sprintf("CREATE TABLE %s (%s, PRIMARY KEY (%s))", t.name, join(slices.Concat(t.key, t.columns), column.declaration), names(t.key))
}

func (t table) keyOf(row int) string {
	return join(t.key, func(c column) string { return fmt.Sprintf(c.values[0], row) })
}

func addColumns() string {
	return "ALTER TABLE accounts " + join(addedColumns, func(c column) string { return "ADD " + c.declaration() })
}

// keys is the number of keys of a table. It is small, so that deleted keys return.
const keys = 90

// workload draws changes of the tables.
type workload struct {
	random *rand.Rand
	tables []table
	exists map[string]*[keys]bool
}

func newWorkload() *workload {
	w := &workload{random: rand.New(rand.NewPCG(*seed, 0)), tables: slices.Clone(tables), exists: map[string]*[keys]bool{}}
	for _, t := range tables {
		w.exists[t.name] = new([keys]bool)
	}
	return w
}

// addColumns returns the statement that adds addedColumns, which later changes then write.
func (w *workload) addColumns() string {
	i := slices.IndexFunc(w.tables, func(t table) bool { return t.name == accounts.name })
	w.tables[i].columns = slices.Concat(accounts.columns, addedColumns)
	return addColumns()
}

// transactions returns so many changes of each table, in transactions of several changes.
func (w *workload) transactions(changes int) []string {
	texts := []string{fmt.Sprintf("SELECT setseed(%f)", w.random.Float64())}
	for range changes {
		if w.random.IntN(4) == 0 {
			texts = append(texts, "SELECT")
		}
		for _, t := range w.tables {
			texts[len(texts)-1] += "; " + w.change(t)
		}
	}
	return texts
}

func (w *workload) change(t table) string {
	exists := w.exists[t.name]
	row, other := w.random.IntN(keys), w.random.IntN(keys)
	where := fmt.Sprintf("WHERE (%s) = (%s)", names(t.key), t.keyOf(row))
	switch choice := w.random.IntN(6); {
	case !exists[row]:
		exists[row] = true
		return fmt.Sprintf("INSERT INTO %s VALUES (%s, %s)", t.name, t.keyOf(row), join(t.columns, w.value))
	case choice == 0:
		exists[row] = false
		return fmt.Sprintf("DELETE FROM %s %s", t.name, where)
	case choice <= 2 && !exists[other]:
		exists[row], exists[other] = false, true
		return fmt.Sprintf("UPDATE %s SET (%s) = ROW(%s) %s", t.name, names(t.key), t.keyOf(other), where)
	default:
		c := t.columns[w.random.IntN(len(t.columns))]
		return fmt.Sprintf("UPDATE %s SET %s = %s %s", t.name, c.name, w.value(c), where)
	}
}

func (w *workload) value(c column) string { return c.values[w.random.IntN(len(c.values))] }
