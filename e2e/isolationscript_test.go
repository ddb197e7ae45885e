package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
)

// scenario is an interleaving of statements, from a file in testdata/isolation or testdata/refresh:
//
//	== name                    starts a scenario; "keyed:" or "keyless:" limits it to such a table
//	a: SQL                     session a runs a statement, which must succeed
//	a: SQL -> 1,10 2,20        it returns these rows, in any order, or "no rows"
//	a: SQL -> changed 1        it changes so many rows
//	a: SQL -> error 40001      it fails
//	a: SQL -> waits            it waits for a lock, and the scenario goes on
//	a:     -> outcome          the waiting statement ends with this outcome
type scenario struct {
	name  string
	steps []scenarioStep
}

type scenarioStep struct{ place, session, sql, want string }

func readScenarios(t *testing.T, folder string) (scenarios []scenario) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", folder, "*.txt"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no scenarios: %v", err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for i, line := range strings.Split(string(text), "\n") {
			if line == "" || line[0] == '#' {
				continue
			}
			if name, ok := strings.CutPrefix(line, "== "); ok {
				scenarios = append(scenarios, scenario{name: name})
				continue
			}
			place := fmt.Sprintf("%s:%d", path, i+1)
			session, rest, ok := strings.Cut(line, ":")
			if !ok || len(session) != 1 || len(scenarios) == 0 {
				t.Fatalf("%s: %q is not a step of a scenario", place, line)
			}
			sql, want, _ := strings.Cut(rest, " -> ")
			last := &scenarios[len(scenarios)-1]
			last.steps = append(last.steps, scenarioStep{place, session, strings.TrimSpace(sql), want})
		}
	}
	return scenarios
}

// outcome is the result of a statement in the notation of scenarios.
type outcome struct {
	text string
	err  error
}

func runForOutcome(ctx context.Context, c *client.Client, statement string) outcome {
	failed := func(err error) outcome { return outcome{"error " + harness.SQLState(err), err} }
	r, err := c.Run(ctx, statement)
	if err != nil {
		return failed(err)
	}
	defer r.Close()
	if r.Schema() == nil {
		return outcome{text: fmt.Sprint("changed ", r.Affected())}
	}
	var out bytes.Buffer
	if _, err := render.Write(&out, render.CSV, r.Schema(), r.Next); err != nil {
		return failed(err)
	}
	rows := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")[1:]
	if len(rows) == 0 {
		return outcome{text: "no rows"}
	}
	slices.Sort(rows)
	return outcome{text: strings.Join(rows, " ")}
}

// scenarioSession is a session whose statement may wait while others go on.
type scenarioSession struct {
	gateway int
	client  *client.Client
	pending chan outcome // of the statement that runs, or nil
}

// stage holds the sessions of one scenario. Scenarios on a cluster run one at a time,
// so that all waiting transactions are those of the stage.
type stage struct {
	t        *testing.T
	fleet    *harness.Cluster
	schema   string
	gateways int // the sessions a, b, c and so on alternate between so many gateways
	sessions map[string]*scenarioSession
}

// newStage resets the table t of a schema to the rows (1, 10) and (2, 20).
func newStage(t *testing.T, f *harness.Cluster, schema string, gateways int) *stage {
	t.Helper()
	s := &stage{t, f, schema, gateways, map[string]*scenarioSession{}}
	s.do("a", "DELETE FROM t", "")
	s.do("a", "INSERT INTO t VALUES (1, 10), (2, 20)", "changed 2")
	return s
}

func (s *stage) session(name string) *scenarioSession {
	s.t.Helper()
	if s.sessions[name] == nil {
		gateway := int(name[0]-'a') % s.gateways
		c := harness.Dial(s.t, s.fleet.Flights[gateway])
		harness.MustExec(s.t, c, "SET search_path = "+s.schema)
		s.t.Cleanup(func() {
			if s.t.Failed() { // its locks would fail later scenarios too
				ctx, cancel := context.WithTimeout(context.Background(), chaosTimeout)
				defer cancel()
				_, _ = c.Exec(ctx, "ROLLBACK")
			}
		})
		s.sessions[name] = &scenarioSession{gateway: gateway, client: c}
	}
	return s.sessions[name]
}

// start sends a statement without waiting for its outcome.
func (s *stage) start(name, statement string) {
	s.t.Helper()
	session := s.session(name)
	if session.pending != nil {
		s.t.Fatalf("session %s still waits, and cannot run %s", name, statement)
	}
	ctx, pending := harness.Context(s.t), make(chan outcome, 1)
	session.pending = pending
	go func() { pending <- runForOutcome(ctx, session.client, statement) }()
}

// finish waits for the outcome of a session's statement.
func (s *stage) finish(name string) outcome {
	s.t.Helper()
	session := s.session(name)
	if session.pending == nil {
		s.t.Fatalf("session %s runs no statement", name)
	}
	got := <-session.pending
	session.pending = nil
	return got
}

// awaitWaiting waits until skein.transactions lists all running statements of a session's
// gateway as waiting. It returns early if the session's statement ends.
func (s *stage) awaitWaiting(name string) outcome {
	s.t.Helper()
	session, running := s.session(name), 0
	for _, other := range s.sessions {
		if other.gateway == session.gateway && other.pending != nil {
			running++
		}
	}
	observer := harness.Dial(s.t, s.fleet.Flights[session.gateway])
	harness.Eventually(s.t, "the wait of session "+name, func(ctx context.Context) error {
		rows, err := harness.Query(ctx, observer, "SELECT transaction_id FROM skein.transactions WHERE state = 'waiting'")
		if err == nil && len(rows) != running && len(session.pending) == 0 {
			err = fmt.Errorf("%d transactions wait, want %d", len(rows), running)
		}
		return err
	})
	if len(session.pending) > 0 {
		return s.finish(name)
	}
	return outcome{text: "waits"}
}

// play runs a step, and ends the test if its outcome differs.
func (s *stage) play(step scenarioStep) {
	s.t.Helper()
	if step.sql != "" {
		s.start(step.session, step.sql)
	}
	var got outcome
	if step.want == "waits" {
		got = s.awaitWaiting(step.session)
	} else {
		got = s.finish(step.session)
	}
	if got.text != step.want && (step.want != "" || got.err != nil) {
		s.t.Fatalf("%s %s: %s: got %q, want %q (%v)", step.place, step.session, step.sql, got.text, step.want, got.err)
	}
}

func (s *stage) do(session, sql, want string) {
	s.t.Helper()
	s.play(scenarioStep{"session", session, sql, want})
}
