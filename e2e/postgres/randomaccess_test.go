package postgres

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

var (
	accessFirst = flag.Int("access.first", 1, "the first seed of TestRandomAccess")
	accessSeeds = flag.Int("access.seeds", 4, "the number of seeds of TestRandomAccess")
)

// TestRandomAccess gives Skein and a real PostgreSQL the same random policies, grants and statements. It
// compares the SQLSTATEs, the rows, the command tags, and the tables after each write.
func TestRandomAccess(t *testing.T) {
	t.Parallel()
	compareAccess(t, startPostgreSQL(t), start(t), "")
}

// TestRandomAccessOnThreeWorkers does the same with three tablets in each table, and the smallest thresholds.
func TestRandomAccessOnThreeWorkers(t *testing.T) {
	required(t, "E2E_THOROUGH")
	t.Parallel()
	compareAccess(t, startPostgreSQL(t), startShrunkCluster(t), threeTablets)
}

const threeTablets = " PARTITION BY HASH (id) WITH (tablets = 3)"

// startShrunkCluster starts three workers and a gateway with the smallest thresholds.
func startShrunkCluster(t *testing.T) *server {
	harness.ShrinkThresholds(t)
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 1)
	s := serverOf(&harness.DevServer{Postgres: harness.FreePorts(t, 1)[0]})
	c.GatewayArgs[0] = append(c.GatewayArgs[0], "--postgres", s.Postgres)
	c.StartAll()
	c.AwaitAll()
	harness.MustCreate(t, harness.Dial(t, c.Flight), "CREATE TABLE first (a INT) WITH (replicas = 3)")
	return s
}

// compareAccess plays the seeds. Layout ends Skein's CREATE TABLE.
func compareAccess(t *testing.T, postgres, s *server, layout string) {
	oracle, skein := connectTo(t, postgres.url()), s.connect(t)
	mustExec(t, skein, "REVOKE pg_all_access FROM PUBLIC")
	for _, conn := range []*pgx.Conn{oracle, skein} {
		mustExec(t, conn, "CREATE ROLE boss; CREATE ROLE staff; CREATE ROLE ann IN ROLE staff; CREATE ROLE bo; CREATE ROLE cy BYPASSRLS", "SET app.grp = '1'")
	}
	outcomes := map[string]int{}
	for seed := *accessFirst; seed < *accessFirst+*accessSeeds; seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			w := &accessWorld{t: t, oracle: oracle, skein: skein, outcomes: outcomes, accessGenerator: accessGenerator{rand.New(rand.NewPCG(uint64(seed), 0))}}
			w.play("w"+strconv.Itoa(seed), layout)
		})
	}
	if t.Log(outcomes); !t.Failed() && (outcomes["rows"] == 0 || outcomes["42501"] == 0 || outcomes["traps"] == 0) {
		t.Error("the statements do not cover results, refusals and hidden rows")
	}
}

// accessWorld is one schema on both servers.
type accessWorld struct {
	accessGenerator
	t             *testing.T
	oracle, skein *pgx.Conn
	script        []string // what has changed the state
	outcomes      map[string]int
}

func (w *accessWorld) play(schema, layout string) {
	w.both(fmt.Sprintf("RESET ROLE; DEALLOCATE ALL; CREATE SCHEMA %[1]s; GRANT ALL ON SCHEMA %[1]s TO PUBLIC; SET search_path = %[1]s", schema), false)
	for _, table := range accessTables {
		mustExec(w.t, w.oracle, table)
		mustExec(w.t, w.skein, table+layout)
		w.script = append(w.script, table+layout)
	}
	for _, text := range w.setup() {
		if got := w.both(text, false); got.code != "" {
			w.t.Fatalf("%s: %s", text, got.message)
		}
	}
	var earlier []string
	for range 14 {
		w.both("RESET ROLE", false)
		for range 2 {
			w.both(w.definition(), false)
		}
		role := w.pick("ann", "ann", "bo", "bo", "boss", "cy")
		w.both(w.expand("SET app.grp = '{0|1|2}'"), false)
		hidden := w.hiddenIDs(role)
		w.both("SET ROLE "+role, false)
		for _, text := range earlier[max(0, len(earlier)-3):] { // Their plans were made for another role or other policies.
			w.both(text, true)
		}
		earlier = append(earlier, w.query(nil))
		w.both(earlier[len(earlier)-1], true)
		for range 5 {
			w.both(w.query(hidden), w.IntN(3) == 0)
		}
		for range 3 { // A write can reveal a row, so only the first has traps.
			text := w.write(hidden)
			if hidden = nil; w.IntN(4) == 0 {
				text += "; " + w.query(nil)
			}
			w.both(text, false)
			w.both("RESET ROLE; SELECT 'a', * FROM a UNION ALL SELECT 'b', * FROM b; SET ROLE "+role, false)
		}
	}
	w.both("RESET ROLE; DROP SCHEMA "+schema+" CASCADE", false)
}

// hiddenIDs asks PostgreSQL for the id of a row that a role does not see, in each relation that has one.
func (w *accessWorld) hiddenIDs(role string) map[string]int {
	hidden := map[string]int{}
	for relation, table := range map[string]string{"a": "a", "b": "b", "barrier": "a", "all_of(1)": "a"} {
		all, _ := query(w.t, w.oracle, "RESET ROLE; SELECT id FROM "+table+" ORDER BY 1")
		seen, err := query(w.t, w.oracle, "SET ROLE "+role+"; SELECT id FROM "+relation)
		if at := slices.IndexFunc(all, func(id string) bool { return !slices.Contains(seen, id) }); err == nil && at >= 0 {
			hidden[relation], _ = strconv.Atoi(all[at])
			w.outcomes["traps"]++
		}
	}
	return hidden
}

// answer is the outcome of a request. Rows has the sorted rows and the tag of each statement.
type answer struct {
	code, message string
	rows          []string
}

func (w *accessWorld) ask(conn *pgx.Conn, text string, prepared bool) (a answer) {
	ctx := harness.Context(w.t)
	var results []*pgconn.Result
	var err error
	if !prepared {
		results, err = conn.PgConn().Exec(ctx, text).ReadAll()
	} else {
		name := fmt.Sprintf("s%x", sha256.Sum256([]byte(text)))[:32]
		result := conn.PgConn().ExecPrepared(ctx, name, nil, nil, nil).Read()
		if failure, ok := errors.AsType[*pgconn.PgError](result.Err); ok && failure.Code == "26000" {
			if _, result.Err = conn.PgConn().Prepare(ctx, name, text, nil); result.Err == nil {
				result = conn.PgConn().ExecPrepared(ctx, name, nil, nil, nil).Read()
			}
		}
		results, err = []*pgconn.Result{result}, result.Err
	}
	if failure, ok := errors.AsType[*pgconn.PgError](err); ok {
		return answer{code: failure.Code, message: failure.Message}
	}
	harness.NoError(w.t, err)
	for _, r := range results {
		first := len(a.rows)
		for _, row := range r.Rows {
			a.rows = append(a.rows, string(bytes.Join(row, []byte("|")))) // No value is an empty string.
		}
		slices.Sort(a.rows[first:])
		a.rows = append(a.rows, r.CommandTag.String())
	}
	return a
}

// both sends a request to both servers, and ends the test if they differ.
func (w *accessWorld) both(text string, prepared bool) answer {
	want, got := w.ask(w.oracle, text, prepared), w.ask(w.skein, text, prepared)
	w.outcomes[cmp.Or(want.code, "rows")]++
	// A statement may have several faults. A refusal is then right too, and so is a recursive policy's error.
	either := got.code == "42501" && slices.Contains([]string{"23505", "21000", "42P17"}, want.code) || got.code == "42P17" && want.code == "42501"
	if !either && (got.code != want.code || !slices.Equal(got.rows, want.rows)) {
		w.t.Fatalf("%s;\n\nSkein:      %v\nPostgreSQL: %v\n\nafter:\n%s;", text, got, want, strings.Join(w.script, ";\n"))
	}
	if want.code == "" && !strings.HasPrefix(text, "SELECT") && !strings.HasPrefix(text, "RESET ROLE; SELECT") {
		w.script = append(w.script, text)
	}
	return want
}
