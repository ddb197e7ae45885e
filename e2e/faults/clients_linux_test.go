package faults

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

func createTables(l *lab) {
	for _, statement := range []string{
		fmt.Sprintf("CREATE TABLE fixed (id int PRIMARY KEY, n int) WITH (tablets = %d)", len(l.Workers)),
		"INSERT INTO fixed SELECT g, 1 + g * 7 % 1000 FROM generate_series(1, 1000) g",
		"CREATE TABLE counters (id int PRIMARY KEY, n int) WITH (tablets = 3)",
		"INSERT INTO counters SELECT g, 0 FROM generate_series(1, 12) g",
		"CREATE TABLE visits (round int)",
		"CREATE TABLE copies (id int PRIMARY KEY) WITH (tablets = 3)",
		"CREATE TABLE orders (id serial PRIMARY KEY, round int)",
		"CREATE TABLE idle (id int PRIMARY KEY) WITH (tablets = 3)",
	} {
		harness.MustExec(l.T, l.admin, statement)
	}
}

// workload is what one client repeats. No statement may fail, and no client retries.
type workload struct {
	name string
	// round has statements, in which # stands for the round's number. A query's row follows it after " => ".
	round []string
	// check, if not "", is true if each of # rounds was applied once.
	check string
}

var workloads = []workload{
	{name: "lookups", round: []string{"SELECT n > 0 FROM fixed WHERE id = 1 + # % 1000 => true"}},
	{name: "aggregates", round: []string{"SELECT sum(n) FROM fixed => 500500"}},
	{name: "joins", round: []string{"SELECT count(*), count(DISTINCT b.n) FROM fixed a JOIN fixed b ON a.n = b.id => 1000,1000"}},
	{"inserts", []string{"INSERT INTO visits VALUES (#)", "SELECT count(*) FROM visits => #"}, "SELECT count(*) = # FROM visits"},
	{"updates", []string{"UPDATE counters SET n = n + 1 WHERE id <= 10"}, "SELECT bool_and(n = #) FROM counters WHERE id <= 10"},
	{"transactions", []string{
		"BEGIN", "UPDATE counters SET n = n + 1 WHERE id = 11", "UPDATE counters SET n = n + 1 WHERE id = 12", "COMMIT",
	}, "SELECT bool_and(n = #) FROM counters WHERE id > 10"},
	{"copies", []string{"INSERT INTO copies SELECT # * 1000 + n FROM fixed"}, "SELECT count(*) = # * 1000 FROM copies"},
	{"serial keys", []string{"INSERT INTO orders (round) VALUES (#)"}, "SELECT count(*) = # AND count(DISTINCT round) = # FROM orders"},
	{name: "definitions", round: []string{
		"CREATE TABLE t# (id int PRIMARY KEY)", "INSERT INTO t# VALUES (1)", "ALTER TABLE t# ADD n int DEFAULT 7", "CREATE INDEX ON t# (n)",
		"ANALYZE t#", "SELECT n FROM t# => 7", "TRUNCATE t#", "DROP TABLE t#",
	}},
}

// roundPause keeps the clients from taking all of a small machine.
const roundPause = 100 * time.Millisecond

// clients runs the workloads.
type clients struct {
	lab      *lab
	sessions []*session // those of the workloads come first
	stopping atomic.Bool
	running  sync.WaitGroup
}

// session is one client.
type session struct {
	name    string
	life    context.Context
	conn    *client.Client
	rounds  atomic.Int64
	longest time.Duration
	slowest string // the statement with the longest wait
}

func startClients(l *lab) *clients {
	c := &clients{lab: l}
	for _, w := range workloads {
		c.repeat(c.open(w.name), w.round...)
	}
	l.T.Cleanup(c.stop)
	return c
}

// repeat runs rounds in the background, until stop or a failure.
func (c *clients) repeat(s *session, round ...string) {
	c.running.Go(func() {
		for ; !c.stopping.Load(); time.Sleep(roundPause) {
			for _, statement := range round {
				if err := s.run(numbered(statement, s.rounds.Load()+1)); err != nil {
					if s.life.Err() == nil {
						c.lab.T.Error(err)
					}
					return
				}
			}
			s.rounds.Add(1)
		}
	})
}

func numbered(statement string, n int64) string {
	return strings.ReplaceAll(statement, "#", strconv.FormatInt(n, 10))
}

func (c *clients) open(name string) *session {
	s := &session{name: name, life: c.lab.T.Context(), conn: harness.Dial(c.lab.T, c.lab.Flight)}
	c.sessions = append(c.sessions, s)
	return s
}

// run runs a statement of workload.round.
func (s *session) run(statement string) error {
	ctx, cancel := context.WithTimeout(s.life, harness.Timeout)
	defer cancel()
	statement, want, isQuery := strings.Cut(statement, " => ")
	began := time.Now()
	rows, err := harness.Query(ctx, s.conn, statement)
	waited := time.Since(began).Round(time.Millisecond)
	if waited > s.longest {
		s.longest, s.slowest = waited, statement
	}
	if err != nil {
		return fmt.Errorf("%s: %s failed after %v: %w", s.name, statement, waited, err)
	}
	if isQuery && !slices.Equal(rows, []string{want}) {
		return fmt.Errorf("%s: %s returns %q, want %q", s.name, statement, rows, want)
	}
	return nil
}

// awaitRounds waits until each workload has finished its current round, and n more. A statement's timeout bounds the wait.
func (c *clients) awaitRounds(n int64) {
	var targets []int64
	for i := range workloads {
		targets = append(targets, c.sessions[i].rounds.Load()+1+n)
	}
	for i, target := range targets {
		for ; c.sessions[i].rounds.Load() < target; time.Sleep(roundPause) {
			if c.lab.T.Failed() {
				c.lab.T.FailNow()
			}
		}
	}
}

func (c *clients) stop() {
	c.stopping.Store(true)
	c.running.Wait()
}

// verify checks the rows and the waits of clients that have stopped.
func (c *clients) verify() {
	t := c.lab.T
	for i, w := range workloads {
		if w.check != "" {
			harness.ExpectRows(t, c.lab.admin, numbered(w.check, c.sessions[i].rounds.Load()), "true")
		}
	}
	worst := c.sessions[0]
	for _, s := range c.sessions {
		if *maxWait > 0 && s.longest > *maxWait {
			t.Errorf("%s: %s took %v", s.name, s.slowest, s.longest)
		}
		if s.longest > worst.longest {
			worst = s
		}
	}
	t.Logf("longest wait: %v, for %s", worst.longest, worst.slowest)
}
