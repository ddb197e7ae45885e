package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/e2e/internal/harness"
)

func copyIn(t *testing.T, conn *pgx.Conn, text, data string) (pgconn.CommandTag, error) {
	return conn.PgConn().CopyFrom(harness.Context(t), strings.NewReader(data), text)
}

func mustCopyIn(t *testing.T, conn *pgx.Conn, text, data string, rows int) {
	t.Helper()
	if tag, err := copyIn(t, conn, text, data); err != nil || tag.String() != fmt.Sprint("COPY ", rows) {
		t.Fatalf("%s: %s, %v, want %d rows", text, tag, err, rows)
	}
}

func copyOut(t *testing.T, conn *pgx.Conn, text string) string {
	t.Helper()
	var out strings.Builder
	_, err := conn.PgConn().CopyTo(harness.Context(t), &out, text)
	harness.NoError(t, err)
	return out.String()
}

// numbered returns lines that have their number and a text.
func numbered(lines int) string {
	var data strings.Builder
	for i := range lines {
		fmt.Fprintf(&data, "%d\tx\n", i+1)
	}
	return data.String()
}

// converse sends messages, and returns the kinds of the answers up to the first of the kind last.
func converse(t *testing.T, conn *pgx.Conn, last string, messages ...pgproto3.FrontendMessage) string {
	t.Helper()
	for _, m := range messages {
		conn.PgConn().Frontend().Send(m)
	}
	harness.NoError(t, conn.PgConn().Frontend().Flush())
	var kinds []string
	for {
		m, err := conn.PgConn().ReceiveMessage(harness.Context(t))
		harness.NoError(t, err)
		kind := strings.TrimPrefix(fmt.Sprintf("%T", m), "*pgproto3.")
		if e, ok := m.(*pgproto3.ErrorResponse); ok {
			kind = e.Code
		}
		if kinds = append(kinds, kind); kind == last || kind == "ReadyForQuery" {
			return strings.Join(kinds, " ")
		}
	}
}

func TestCopy(t *testing.T) {
	s := start(t)
	conn := s.connect(t)

	t.Run("every type in every format", func(t *testing.T) {
		mustExec(t, conn, "SET TimeZone = 'Asia/Kolkata'", "CREATE TYPE mood AS ENUM ('sad', 'so so')",
			`CREATE TABLE typed (a bool, b int2, c int8, d real, e numeric(6,2), f numeric, g varchar(3), h bytea, i date, j time,
				k timestamptz(3), l interval, m uuid, n json, o jsonb, p mood, q mood[], r numeric(3,1)[][], s struct(x int, y timestamptz))`)
		row := strings.Join([]string{"t", "-1", "5000000000", "NaN", "1.50", "2.5", "é\\t", `\\x00`, "0044-03-15 BC", "24:00:00", "2024-01-01 00:00:00.5+05:30",
			"1 mon -00:00:01", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", `{"a":  1}`, `{"a": [1]}`, "sad", `{"so so",NULL}`, "{{1.0},{NULL}}", `(1,"2024-01-01 00:00:00+05:30")`}, "\t")
		want := row + "\n" + strings.Repeat("\\N\t", 18) + "\\N\n"
		mustCopyIn(t, conn, "COPY typed FROM STDIN", want, 2)
		for _, format := range []string{"text", "csv", "binary"} {
			data := copyOut(t, conn, "COPY typed TO STDOUT (FORMAT "+format+")")
			mustExec(t, conn, "TRUNCATE typed")
			mustCopyIn(t, conn, "COPY typed FROM STDIN (FORMAT "+format+")", data, 2)
			if got := copyOut(t, conn, "COPY (SELECT * FROM typed ORDER BY a) TO STDOUT"); got != want {
				t.Errorf("after %s: %q, want %q", format, got, want)
			}
		}
	})

	t.Run("options", func(t *testing.T) {
		mustExec(t, conn, "CREATE TEMP TABLE o (a int, b text DEFAULT 'none', c varchar(2))")
		mustCopyIn(t, conn, "COPY o (c, a) FROM stdin WITH DELIMITER AS '|' NULL AS ''", "x    |1\n|2\n", 2)
		mustCopyIn(t, conn, "COPY o FROM stdin CSV HEADER QUOTE '''' FORCE NOT NULL b FORCE NULL c", "h\n3,,''\n", 1)
		mustCopyIn(t, conn, "COPY o FROM stdin (FORMAT csv, DEFAULT 'D', ENCODING 'latin1', FREEZE) WHERE a <> 5 AND now() > '2000-01-01'", "4,D,D\n5,,\n6,\"D\",\xe9\n", 2)
		expectRows(t, conn, "SELECT * FROM o ORDER BY a", "1|none|x ", "2|none|NULL", "3||NULL", "4|none|NULL", "6|D|é")
		if got := copyOut(t, conn, "COPY (SELECT * FROM o WHERE a = 2) TO STDOUT (FORMAT csv, HEADER, FORCE_QUOTE *, NULL '-')"); got != "a,b,c\n\"2\",\"none\",-\n" {
			t.Errorf("%q", got)
		}
		for options, code := range map[string]string{
			"FORMAT json": "22023", "BOGUS": "42601", "QUOTE '|'": "0A000", "DELIMITER 'ab'": "0A000", "DELIMITER 'n'": "22023", "NULL": "42601",
			"FORMAT binary, NULL 'x'": "42601", "FORMAT binary, HEADER": "0A000", "FORMAT csv, FORCE_NULL (z)": "42P10", "FORMAT csv, FORCE_QUOTE *": "0A000",
			"FORMAT csv, NULL ','": "22023", "ENCODING 'x'": "22023", "HEADER maybe": "42601", "ON_ERROR ignore": "0A000",
		} {
			_, err := copyIn(t, conn, "COPY o FROM STDIN ("+options+")", "")
			expectCode(t, err, code)
		}
	})

	t.Run("identity and generated columns", func(t *testing.T) {
		mustExec(t, conn, "CREATE TABLE made (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n int, twice int GENERATED ALWAYS AS (2 * n) STORED)")
		mustCopyIn(t, conn, "COPY made FROM STDIN", "10\t1\n", 1)
		mustCopyIn(t, conn, "COPY made (n) FROM STDIN", "2\n3\n", 2)
		mustCopyIn(t, conn, "COPY made FROM STDIN (DEFAULT '-')", "20\t4\n-\t5\n", 2)
		expectRows(t, conn, "SELECT * FROM made ORDER BY n", "10|1|2", "1|2|4", "2|3|6", "20|4|8", "3|5|10")
		_, err := copyIn(t, conn, "COPY made (twice) FROM STDIN", "")
		expectCode(t, err, "428C9")
	})

	t.Run("an error stores nothing", func(t *testing.T) {
		mustExec(t, conn, "CREATE TABLE tags (tag text PRIMARY KEY); INSERT INTO tags VALUES ('x')",
			"CREATE TABLE checked (id int PRIMARY KEY CHECK (id > 0), tag varchar(2) NOT NULL REFERENCES tags)")
		good := numbered(9000)
		for _, c := range [][3]string{
			{"z\tx", "22P02", `COPY checked, line 9001, column id: "z"`},
			{"9001", "22P04", `COPY checked, line 9001: "9001"`},
			{"0\tx", "23514", "COPY checked, line 9001"},
			{"9001\t\\N", "23502", "COPY checked, line 9001"},
			{"9001\txxx", "22001", "COPY checked, line 9001"},
			{"1\tx", "23505", ""},
			{"9001\ty", "23503", ""},
		} {
			_, err := copyIn(t, conn, "COPY checked FROM STDIN", good+c[0]+"\n9999\tx\n")
			if where := expectCode(t, err, c[1]).Where; where != c[2] {
				t.Errorf("%q fails at %q, want %q", c[0], where, c[2])
			}
		}
		_, err := conn.PgConn().CopyFrom(harness.Context(t), io.MultiReader(strings.NewReader(good+"\\.\n"), iotest.ErrReader(errors.New("gave up"))), "COPY checked FROM STDIN")
		expectCode(t, err, "57014")
		expectRows(t, conn, "SELECT count(*) FROM checked", "0")
	})

	t.Run("transactions", func(t *testing.T) {
		mustExec(t, conn, "CREATE TABLE kept (id int PRIMARY KEY, tag text); INSERT INTO kept VALUES (1, 'old')", "BEGIN; TRUNCATE kept")
		mustCopyIn(t, conn, "COPY kept FROM STDIN WITH (FREEZE ON)", numbered(5000), 5000)
		mustExec(t, conn, "SAVEPOINT s")
		_, err := copyIn(t, conn, "COPY kept FROM STDIN", "0\tx\nz\tx\n")
		expectCode(t, err, "22P02")
		_, err = copyIn(t, conn, "COPY kept FROM STDIN", "")
		expectCode(t, err, "25P02")
		mustExec(t, conn, "ROLLBACK TO s; CREATE TABLE fresh (id int)")
		mustCopyIn(t, conn, "COPY fresh FROM STDIN", "1\n", 1)
		if got := copyOut(t, conn, "COPY (SELECT count(*), max(tag) FROM kept, fresh) TO STDOUT"); got != "5000\tx\n" {
			t.Errorf("%q", got)
		}
		expectRows(t, s.connect(t), "SELECT * FROM kept", "1|old")
		mustExec(t, conn, "COMMIT", "BEGIN READ ONLY")
		_, err = copyIn(t, conn, "COPY kept FROM STDIN", "")
		expectCode(t, err, "25006")
		mustExec(t, conn, "ROLLBACK")
		_, err = copyIn(t, conn, "COPY fresh FROM STDIN; SELECT 1 / 0", "2\n")
		expectCode(t, err, "22012")
		expectRows(t, conn, "SELECT count(*) FROM kept, fresh", "5000")
	})

	t.Run("extended protocol", func(t *testing.T) {
		conn := s.connect(t)
		mustExec(t, conn, "CREATE TABLE extended (id int)")
		run := func(text string) []pgproto3.FrontendMessage {
			return []pgproto3.FrontendMessage{&pgproto3.Parse{Query: text}, &pgproto3.Bind{}, &pgproto3.Describe{ObjectType: 'P'}, &pgproto3.Execute{MaxRows: 1}, &pgproto3.Sync{}}
		}
		for data, want := range map[string]string{"1\n2\n": "CommandComplete ReadyForQuery", "3\nz\n": "22P02 ReadyForQuery"} {
			if got := converse(t, conn, "CopyInResponse", run("COPY extended FROM STDIN")...); got != "ParseComplete BindComplete NoData CopyInResponse" {
				t.Fatal(got)
			}
			if got := converse(t, conn, "", &pgproto3.CopyData{Data: []byte(data)}, &pgproto3.CopyDone{}, &pgproto3.Sync{}); got != want {
				t.Errorf("%q: %s", data, got)
			}
		}
		if got := converse(t, conn, "", run("COPY extended TO STDOUT")...); got != "ParseComplete BindComplete NoData CopyOutResponse CopyData CopyData CopyDone CommandComplete ReadyForQuery" {
			t.Error(got)
		}
	})

	t.Run("cancel and disconnect", func(t *testing.T) {
		mustExec(t, conn, "CREATE TABLE cut (id int PRIMARY KEY, tag text)")
		begin := func() *pgx.Conn {
			other := s.connect(t)
			if got := converse(t, other, "CopyInResponse", &pgproto3.Query{String: "COPY cut FROM STDIN"}); got != "CopyInResponse" {
				t.Fatal(got)
			}
			other.PgConn().Frontend().Send(&pgproto3.CopyData{Data: []byte(numbered(9000))})
			harness.NoError(t, other.PgConn().Frontend().Flush())
			return other
		}
		cancelled := begin()
		harness.NoError(t, cancelled.PgConn().CancelRequest(harness.Context(t)))
		if got := converse(t, cancelled, ""); got != "57014 ReadyForQuery" {
			t.Error(got)
		}
		if got := converse(t, cancelled, "", &pgproto3.CopyDone{}, &pgproto3.Query{String: "SELECT 1"}); got != "RowDescription DataRow CommandComplete ReadyForQuery" {
			t.Error(got)
		}
		harness.NoError(t, begin().PgConn().Conn().Close())
		harness.Eventually(t, "the COPY to end", func(context.Context) error {
			if rows, err := query(t, conn, "SELECT statement FROM skein.queries WHERE statement LIKE 'COPY cut%'"); err != nil || len(rows) > 0 {
				return fmt.Errorf("%q, %v", rows, err)
			}
			return nil
		})
		expectRows(t, conn, "SELECT count(*) FROM cut", "0")
	})

	t.Run("privileges", func(t *testing.T) {
		mustExec(t, conn, "REVOKE pg_all_access FROM PUBLIC", "CREATE ROLE loader", "CREATE TABLE granted (id int)", "SET ROLE loader")
		_, err := copyIn(t, conn, "COPY granted FROM STDIN", "1\n")
		expectCode(t, err, "42501")
		mustExec(t, conn, "RESET ROLE", "GRANT INSERT ON granted TO loader", "SET ROLE loader")
		mustCopyIn(t, conn, "COPY granted FROM STDIN", "1\n", 1)
		_, err = conn.PgConn().CopyTo(harness.Context(t), io.Discard, "COPY granted TO STDOUT")
		expectCode(t, err, "42501")
		mustExec(t, conn, "RESET ROLE", "GRANT SELECT ON granted TO loader", "SET ROLE loader")
		if got := copyOut(t, conn, "COPY granted TO STDOUT"); got != "1\n" {
			t.Errorf("%q", got)
		}
	})
}
