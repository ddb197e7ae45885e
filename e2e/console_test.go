package e2e

import (
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// consoleTab calls the console as its page does, and keeps the tokens.
type consoleTab struct {
	t       *testing.T
	http    *http.Client
	origin  string
	token   string
	session *string
}

type consoleReply struct {
	Token         string
	Session       *string
	InTransaction bool `json:"in_transaction"`
	Result        struct {
		Rows             [][]*string
		Affected         int64
		Cut              string
		Writes, Analyzed bool
		Whole            bool
		Again            string
		Notices          []string
	}
	file  []byte
	Error struct {
		Code, Message, Hint string
		Position            int
	}
}

func newConsoleTab(t *testing.T, address string) *consoleTab {
	return &consoleTab{t: t, http: http.DefaultClient, origin: "http://" + address, session: new("")}
}

func (c *consoleTab) call(operation string, fields map[string]any) (reply consoleReply) {
	c.t.Helper()
	fields["token"], fields["session"] = c.token, c.session
	body, err := json.Marshal(fields)
	if err != nil {
		c.t.Fatal(err)
	}
	request, err := http.NewRequestWithContext(harness.Context(c.t), http.MethodPost, c.origin+"/console/api/"+operation, bytes.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	request.Header = http.Header{"Origin": {c.origin}, "Content-Type": {"application/json"}}
	response, err := c.http.Do(request)
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	harness.NoError(c.t, err)
	if response.Header.Get("Content-Type") == "application/octet-stream" {
		length, err := strconv.Atoi(string(answer[len(answer)-16:]))
		harness.NoError(c.t, err)
		reply.file, answer = answer[:length], answer[length:len(answer)-16]
	}
	if err := json.Unmarshal(answer, &reply); err != nil {
		c.t.Fatalf("%s: %s: %v", operation, response.Status, err)
	}
	c.token, c.session = reply.Token, reply.Session
	return reply
}

// run expects a statement to end with a SQLSTATE, "" for success.
func (c *consoleTab) run(sql, code string) consoleReply {
	c.t.Helper()
	reply := c.call("query", map[string]any{"sql": sql})
	if reply.Error.Code != code {
		c.t.Fatalf("%.100s: %+v, want SQLSTATE %q", sql, reply.Error, code)
	}
	return reply
}

func (c *consoleTab) expect(sql, want string) {
	c.t.Helper()
	if got := *c.run(sql, "").Result.Rows[0][0]; got != want {
		c.t.Errorf("%s: %s, want %s", sql, got, want)
	}
}

func TestConsoleStatements(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	if !slices.Contains(server.Output, "  console     http://"+server.HTTP+"/") {
		t.Errorf("skein dev does not print the console's address: %q", server.Output)
	}
	newConsoleTab(t, server.HTTP).run("CREATE TABLE t (a INT PRIMARY KEY); CREATE SEQUENCE s", "")

	t.Run("values print as in the shell", func(t *testing.T) {
		const sql = `SELECT 9007199254740993, 123456789012345678901234567890.12::DECIMAL(38,2), 1.50::DECIMAL(5,2), 1e7::REAL, 'NaN'::FLOAT8,
			true, DATE '2020-01-02', TIME '03:04:05', TIMESTAMPTZ '2020-01-02 03:04:05+02', INTERVAL '1 day -2 hours', '\x00ff'::BYTEA,
			ARRAY[1, NULL], '{"a": 1}'::JSONB, 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::UUID, 'NULL', NULL`
		lines, err := harness.Query(harness.Context(t), harness.Dial(t, server.Flight), sql)
		if err != nil {
			t.Fatal(err)
		}
		want, err := csv.NewReader(strings.NewReader(lines[0])).Read()
		if err != nil {
			t.Fatal(err)
		}
		for i, got := range newConsoleTab(t, server.HTTP).run(sql, "").Result.Rows[0] {
			if (got == nil) != (i == len(want)-1) || got != nil && *got != want[i] {
				t.Errorf("column %d differs from %q", i+1, want[i])
			}
		}
	})

	t.Run("results are bounded", func(t *testing.T) {
		tab := newConsoleTab(t, server.HTTP)
		for _, tc := range []struct {
			sql, cut string
			rows     int
		}{
			{"SELECT * FROM generate_series(1, 1000)", "", 1000},
			{"SELECT * FROM generate_series(1, 1000000000000)", "1000 rows", 1000},
			{"SELECT repeat('é', 750000) FROM generate_series(1, 5)", "4 MiB", 3},
			{"SELECT repeat('é', 5000000)", "4 MiB", 1},
		} {
			got := tab.run(tc.sql, "").Result
			if len(got.Rows) != tc.rows || got.Cut != tc.cut || tc.cut == "4 MiB" && !strings.HasSuffix(*got.Rows[tc.rows-1][0], "é…") {
				t.Errorf("%s: %d rows, cut at %q", tc.sql, len(got.Rows), got.Cut)
			}
		}
		harness.Eventually(t, "the end of the cut queries", func(context.Context) error {
			if n := *tab.run("SELECT count(*) FROM skein.queries WHERE statement LIKE 'SELECT *%'", "").Result.Rows[0][0]; n != "0" {
				return fmt.Errorf("%s are running", n)
			}
			return nil
		})
	})

	t.Run("each tab has a session", func(t *testing.T) {
		a, b := newConsoleTab(t, server.HTTP), newConsoleTab(t, server.HTTP)
		a.run("SET application_name = 'a'", "")
		a.run("CREATE TEMP TABLE mine (a INT)", "")
		if !a.run("BEGIN", "").InTransaction || a.run("INSERT INTO t VALUES (1), (2)", "").Result.Affected != 2 {
			t.Error("BEGIN opens no transaction, or INSERT has no row count")
		}
		a.run("SELECT * FROM generate_series(1, 1000000000000)", "") // A cut result keeps the transaction.
		a.expect("SHOW application_name", "a")
		b.expect("SHOW application_name", "")
		b.expect("SELECT count(*) FROM t", "0")
		b.run("SELECT * FROM mine", "42P01")
		if a.run("COMMIT", "").InTransaction {
			t.Error("the transaction is open after COMMIT")
		}
		a.run("BEGIN; DELETE FROM t", "")
		a.call("close", map[string]any{})
		b.expect("SELECT count(*) FROM t", "2")
		b.expect("SELECT count(*) FROM skein.transactions", "0")
		a.run("SELECT * FROM mine", "42P01")
		a.expect("INSERT INTO t VALUES (3) RETURNING a", "3")
	})

	t.Run("a profile never writes", func(t *testing.T) {
		tab := newConsoleTab(t, server.HTTP)
		profile := func(sql string) consoleReply { return tab.call("plan", map[string]any{"sql": sql, "analyze": true}) }
		tab.run("CREATE TABLE kept AS SELECT 1 AS a", "")
		for _, sql := range []string{"SELECT ';' FROM kept; -- end", "(VALUES (1))", "WITH x AS (SELECT 1) SELECT * FROM x", "TABLE kept"} {
			if got := profile(sql); !got.Result.Analyzed {
				t.Errorf("%s is not profiled: %+v", sql, got)
			}
		}
		for _, sql := range []string{
			"DELETE FROM kept", "INSERT INTO kept VALUES (2)", "UPDATE kept SET a = 2", "WITH d AS (DELETE FROM kept RETURNING a) SELECT * FROM d",
			"CREATE TABLE made AS SELECT 1 AS a", "SELECT 1 AS a INTO made", "SELECT a FROM kept WHERE a < (SELECT NEXTVAL ('s'))", "VALUES (nextval('s'))",
			"SELECT sum(nextval('s')) OVER () FROM kept", "SELECT * FROM generate_series(1, nextval('s'))", "SELECT setval('s', 7)",
			"SELECT * FROM t FOR UPDATE", "MERGE INTO kept USING (SELECT 1 AS a) u ON kept.a = u.a WHEN MATCHED THEN DELETE",
		} {
			if got := profile(sql); got.Result.Analyzed || !got.Result.Writes {
				t.Errorf("%s: %+v", sql, got)
			}
		}
		for _, sql := range []string{"SELECT 1; DELETE FROM kept", "SELECT 1;; DELETE FROM kept", "EXPLAIN ANALYZE DELETE FROM kept", "DROP TABLE kept", "SELECT ?", "DESCRIBE SELECT 1", ""} {
			if got := profile(sql); got.Error.Code != "0A000" {
				t.Errorf("%s: %+v", sql, got)
			}
		}
		if got := profile("SELECT nope"); got.Error.Position != 8 {
			t.Errorf("the error is %+v, want position 8", got.Error)
		}
		tab.expect("SELECT sum(a) FROM kept", "1")
		tab.expect("SELECT nextval('s')", "1")
		tab.run("SELECT * FROM made", "42P01")
	})
}

func TestConsoleLogin(t *testing.T) {
	t.Parallel()
	_, files := harness.PublicFiles(t)
	server := harness.StartSecuredDev(t, files, "--http-tls-cert", files.Cert, "--http-tls-key", files.Key, "--log-level", "info")
	config, err := client.Access{CA: files.CA}.TLS()
	if err != nil {
		t.Fatal(err)
	}
	tab := &consoleTab{t: t, http: &http.Client{Transport: &http.Transport{TLSClientConfig: config}}}
	for _, line := range server.Output {
		if address, ok := strings.CutPrefix(line, "  console     "); ok {
			tab.origin = strings.TrimSuffix(address, "/")
		}
	}
	login := func(user, password string) string {
		return tab.call("login", map[string]any{"user": user, "password": password}).Error.Code
	}
	tab.run("SELECT 1", "28000")
	if code := login("ann", "wrong"); code != "28P01" {
		t.Errorf("a wrong password: %q", code)
	}
	harness.Eventually(t, "the browser's host in the log", func(context.Context) error {
		if !strings.Contains(server.Stderr.String(), "host=127.0.0.1") {
			return errors.New("it is missing")
		}
		return nil
	})
	login("ann", "ann's: secret")
	tab.run("CREATE USER bob PASSWORD 'the password of bob'", "")
	login("bob", "the password of bob")
	tab.expect("SELECT current_user", "bob")
	tab.run("CALL skein.rotate_key()", "42501")
	tab.expect("SELECT count(*) FROM skein.recent_queries WHERE user_name <> 'bob'", "0")
	tab.token += "x"
	tab.run("SELECT 1", "28000")
}

func TestConsoleOff(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:", "--console=false")
	if text := strings.Join(server.Output, "\n"); strings.Contains(text, "  console ") {
		t.Errorf("skein dev prints %s", text)
	}
	for _, path := range []string{"/", "/console/main.js", "/console/api/query"} {
		response, err := http.Get("http://" + server.HTTP + path)
		if err != nil {
			t.Fatal(err)
		}
		if err := response.Body.Close(); err != nil || response.StatusCode != http.StatusNotFound {
			t.Errorf("%s: %s, %v", path, response.Status, err)
		}
	}
}
