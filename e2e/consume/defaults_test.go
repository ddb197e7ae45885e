package consume

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// optionalColumns have a definition, and a value as JSON and as SQL.
var optionalColumns = [][3]string{
	{"int NOT NULL DEFAULT 1.5", `7`, `7`},
	{"text DEFAULT 'it''s'", `null`, `NULL`},
	{"varchar(5) DEFAULT upper('ab')", `"x"`, `'x'`},
	{"bpchar(4) DEFAULT 'ab'", `"x"`, `'x'`},
	{"numeric DEFAULT 1.50", `2.0`, `2.0`},
	{"decimal(8,3) DEFAULT 1 / 3.0", `2`, `2`},
	{"float8 DEFAULT 1 / 3.0", `2`, `2`},
	{"real DEFAULT 'NaN'", `2`, `2`},
	{"boolean DEFAULT true", `false`, `false`},
	{"date DEFAULT 'infinity'", `"2026-01-02"`, `'2026-01-02'`},
	{"timestamptz DEFAULT '2020-01-01 10:00+02'", `"2026-01-02T00:00:00Z"`, `'2026-01-02 00:00Z'`},
	{"timestamp(9) DEFAULT '2020-01-01 10:00:00.123456789'", `null`, `NULL`},
	{"time DEFAULT '10:11'", `"01:02"`, `'01:02'`},
	{"interval DEFAULT '1 mon 2 days 3 s'", `"1 day"`, `'1 day'`},
	{"uuid DEFAULT '017f22e2-79b0-7cc3-98c4-dc0c0c073981'", `null`, `NULL`},
	{`bytea DEFAULT '\x00ff'`, `null`, `NULL`},
	{`jsonb DEFAULT '"text"'`, `{"a":1}`, `'{"a":1}'`},
	{`json DEFAULT '{ "a":1}'`, `[]`, `'[]'`},
	{"inet DEFAULT '10.0.0.1'", `"::1"`, `'::1'`},
	{"int[] DEFAULT '{1,NULL}'", `[]`, `'{}'`},
	{"numeric[] DEFAULT '{1.50}'", `[2]`, `'{2}'`},
	{"text[][] DEFAULT '{{a}}'", `null`, `NULL`},
	{"mood DEFAULT 'fine'", `"sad"`, `'sad'`},
	{"grade", `2`, `2`},
	{"int DEFAULT twice(4)", `1`, `1`},
	{"text DEFAULT current_user", `"x"`, `'x'`},
}

// The same rows go into a twin by INSERT, which gives the right defaults.
func TestRecordsOmitAnyColumns(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"appends": nil, "upserts": {"--upsert"}} {
		t.Run(name, func(t *testing.T) {
			var columns, texts []string
			for i, c := range optionalColumns {
				columns, texts = append(columns, fmt.Sprintf("c%d %s", i, c[0])), append(texts, fmt.Sprintf("c%d::text", i))
			}
			definition := " (id int PRIMARY KEY, " + strings.Join(columns, ", ") + ")"
			r := start(t, 1, "CREATE TYPE mood AS ENUM ('sad', 'fine')", "CREATE DOMAIN grade AS int NOT NULL DEFAULT 3",
				"CREATE FUNCTION twice(n int) RETURNS int LANGUAGE sql RETURN n * 2", "CREATE TABLE t"+definition, "CREATE TABLE twin"+definition)
			random := rand.New(rand.NewPCG(1, 2))
			var records []*kgo.Record
			var rows []string
			for id := range 300 {
				record, row := fmt.Sprintf(`{"id":%d`, id), fmt.Sprint("(", id)
				for i, c := range optionalColumns {
					if random.IntN(2) == 0 {
						record, row = fmt.Sprintf(`%s,"c%d":%s`, record, i, c[1]), row+", "+c[2]
					} else {
						row += ", DEFAULT"
					}
				}
				records, rows = append(records, kgo.StringRecord(record+"}")), append(rows, row+")")
			}
			r.sql("INSERT INTO twin VALUES " + strings.Join(rows, ", "))
			r.produce(records...)
			r.consume(flags...)
			r.await("SELECT next_offset, rejected FROM skein_offsets_t", "300,0")
			all := "SELECT id, " + strings.Join(texts, ", ") + " FROM "
			harness.ExpectRows(t, r.skein, all+"t EXCEPT "+all+"twin LIMIT 1")
			harness.ExpectRows(t, r.skein, "SELECT count(*) FROM t", "300")
			r.await("SELECT count(*) > 0 FROM skein.query_history WHERE statement LIKE 'SELECT CASE%skein_column_default%'", "true")
		})
	}
}

func TestVolatileDefaultsOfOmittedColumns(t *testing.T) {
	r := start(t, 1, "CREATE SEQUENCE invoices", `CREATE TABLE t (id int, token uuid NOT NULL DEFAULT gen_random_uuid(), seen timestamptz DEFAULT now(),
		invoice text DEFAULT 'no ' || nextval('invoices'))`)
	r.send(`{"id":0,"token":"017f22e2-79b0-7cc3-98c4-dc0c0c073981","seen":null,"invoice":"own"}`, `{"id":1,"invoice":"another"}`)
	r.sendIDs(20)
	r.consume()
	r.await("SELECT count(DISTINCT token), count(seen), count(DISTINCT invoice) FROM t", "22,21,22")
	harness.ExpectRows(t, r.skein, "SELECT nextval('invoices')", "21")
}

// Together the defaults exceed what a step may fetch.
func TestLongDefaultsOfOmittedColumns(t *testing.T) {
	testtier.Long(t)
	r := start(t, 1, "CREATE TABLE t (id int, filler text DEFAULT repeat('x', 3000000 + floor(random())::int))")
	r.send(`{"id":0,"filler":""}`)
	r.sendIDs(24)
	r.consume()
	r.await("SELECT next_offset, rejected FROM skein_offsets_t", "25,0")
	harness.ExpectRows(t, r.skein, "SELECT sum(length(filler)) FROM t", "72000000")
}

func TestSeveralRowsInAMessage(t *testing.T) {
	r := start(t, 1)
	r.send("{\"id\": 1}\r\n{\"id\": 2, \"x\": 0.5}\n\n", `[{"id": 3}, {"id": 4}]`, `[]`, "{\"id\": 5, \"x\": NaN}\n{\n\"id\": 6\n}{\"id\": 7}")
	r.consume("--create", "--primary-key", "id", "--add-columns")
	r.await("SELECT count(*) FROM t", "7")
	r.send("{\"id\": 8, \"y\": 1}\n{\"id\": ", `[{"id": 9}, {"id": 1}]`, `[{"id": 10}, 11]`, `{"id": 12} {"id": 13, "z": true}`)
	r.await("SELECT next_offset FROM skein_offsets_t", "8")
	harness.ExpectRows(t, r.skein, "SELECT id FROM t WHERE id > 7 ORDER BY id", "12", "13")
	harness.ExpectRows(t, r.skein, "SELECT column_name FROM information_schema.columns WHERE table_name = 't' ORDER BY ordinal_position", "id", "x", "z")
	harness.ExpectRows(t, r.skein, rejectCodes, "4,22P02", "5,23505", "6,22P04")
}
