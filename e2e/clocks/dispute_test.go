package clocks

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// postgresSession is a connection over PostgreSQL's protocol that collects its notices.
type postgresSession struct {
	t       *testing.T
	conn    *pgconn.PgConn
	reports string
}

func dialPostgres(t *testing.T, address string) *postgresSession {
	t.Helper()
	s := &postgresSession{t: t}
	config, err := pgconn.ParseConfig("postgres://skein@" + address + "/skein?sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { s.reports += n.Message }
	s.conn, err = pgconn.ConnectConfig(harness.Context(t), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.conn.Close(context.Background()) })
	return s
}

// start sends statements. expect waits for them, and wants a text in their error or notices, or neither for "".
func (s *postgresSession) start(statements string) (expect func(want string)) {
	s.reports = ""
	results := s.conn.Exec(harness.Context(s.t), statements)
	return func(want string) {
		s.t.Helper()
		if _, err := results.ReadAll(); err != nil {
			s.reports += err.Error()
		}
		if !strings.Contains(s.reports, want) || want == "" && s.reports != "" {
			s.t.Errorf("%s reports %q, want %q", statements, s.reports, want)
		}
	}
}

func (s *postgresSession) expect(statements, want string) {
	s.t.Helper()
	s.start(statements)(want)
}

// startBesideAWrongClock starts the planned workers with today's gateways, creates the table notes, and sets the second
// worker's clock 30 s ahead.
func (l *lab) startBesideAWrongClock() {
	for i := range l.Gateways {
		l.gateways[i] = harness.NewClock(l.T, "")
	}
	l.start()
	l.exec("CALL skein.set_setting('rebalance', 'false')", "CREATE TABLE notes (id int PRIMARY KEY)", "INSERT INTO notes VALUES (1)")
	l.lead("notes", 0)
	l.workers[1].Set(30 * time.Second)
	awaitHealth(l.T, l.first, `^clocks warning Wrong clock: node 2 is 30.0 s ahead\.$`)
}

// A gateway that hears two workers of release 0.6, 30 s apart, cannot tell whether its snapshots have every commit.
func TestNothingIsStoredFromADisputedSnapshot(t *testing.T) {
	files := t.TempDir()
	l := planLab(t, "0d0e464", "--file-roots", files)
	postgres := harness.FreePorts(t, 1)[0]
	l.GatewayArgs[0] = append(l.GatewayArgs[0], "--postgres", postgres)
	l.startBesideAWrongClock()

	const (
		refusal = "is refused, because the clocks of the workers that answer"
		warning = "the result may lack recent changes"
		tooOld  = "the workers' clocks have been more than 10 s apart (SQLSTATE 40001)"
	)
	l.Workers[2].Kill()
	harness.Eventually(t, "a refused write", func(ctx context.Context) error {
		_, err := l.first.Exec(ctx, "DELETE FROM notes WHERE id = 2")
		if err != nil && strings.Contains(err.Error(), refusal) {
			return nil
		}
		return fmt.Errorf("the write ends with %v", err)
	})
	session, exported := dialPostgres(t, postgres), filepath.Join(files, "notes.csv")
	export := "COPY notes TO '" + exported + "'"
	session.expect(export, refusal)
	session.expect("COPY (SELECT * FROM notes AS OF SYSTEM TIME '-1ms') TO '"+exported+"'", refusal)
	if _, err := l.first.Exec(harness.Context(t), export); err == nil || !strings.Contains(err.Error(), refusal) {
		t.Errorf("an export over Flight ends with %v", err)
	}
	if _, err := os.Stat(exported); !os.IsNotExist(err) {
		t.Errorf("a refused export has left its file: %v", err)
	}
	backups := filepath.Join(t.TempDir(), "backups")
	if out, log, code := harness.Command(t, "", "backup", backups, "--addr", l.Flights[0]); code == 0 || !strings.Contains(log, refusal) {
		t.Errorf("a backup ends with %d:\n%s%s", code, out, log)
	}

	// These transactions outlast the dispute. An error aborts a transaction, so each statement has its own.
	later := []struct {
		statement, want string
		in              *postgresSession
	}{
		{statement: "SELECT * FROM notes", want: warning},
		{statement: export, want: tooOld},
		{statement: "INSERT INTO notes SELECT id + 10 FROM notes", want: tooOld},
		{statement: "EXPLAIN ANALYZE INSERT INTO notes VALUES (20)", want: tooOld},
		{statement: "DO $$ DECLARE n int; BEGIN SELECT count(*) INTO n FROM notes; INSERT INTO notes VALUES (n + 30); END $$", want: tooOld},
	}
	for i := range later {
		later[i].in = dialPostgres(t, postgres)
		later[i].in.expect("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM notes", warning)
	}
	overFlight := harness.Dial(t, l.Flights[0])
	harness.MustExec(t, overFlight, "BEGIN ISOLATION LEVEL REPEATABLE READ")
	harness.ExpectRows(t, overFlight, "SELECT * FROM notes", "1")
	// So does a routine that keeps no snapshot, but only a value that it has read.
	expectRoutine := dialPostgres(t, postgres).start("BEGIN ISOLATION LEVEL READ COMMITTED; DO $$ DECLARE n int := (SELECT count(*) FROM notes); BEGIN " +
		"WHILE (SELECT count(*) FROM notes) < 2 LOOP PERFORM pg_sleep(0.2); END LOOP; INSERT INTO notes VALUES (n + 40); END $$")
	harness.Eventually(t, "the routine's loop", func(ctx context.Context) error {
		rows, err := harness.Query(ctx, l.first, "SELECT 1 FROM skein.queries WHERE trim(statement) LIKE 'DO %'")
		if err == nil && len(rows) < 2 { // the routine, and a statement in it
			return fmt.Errorf("%d statements run", len(rows))
		}
		return err
	})

	l.startWorker(2)
	harness.Eventually(t, "a write", func(ctx context.Context) error {
		_, err := l.first.Exec(ctx, "INSERT INTO notes VALUES (2) ON CONFLICT DO NOTHING")
		return err
	})
	expectRoutine(tooOld)
	for _, c := range later {
		c.in.expect(c.statement, c.want)
	}
	for c, want := range map[*client.Client]int{overFlight: 1, l.first: 0} {
		r, err := c.Run(harness.Context(t), "SELECT * FROM notes")
		if err != nil {
			t.Fatal(err)
		}
		if announced := r.Notices(); strings.Count(strings.Join(announced, "\n"), warning) != want {
			t.Errorf("a result has the notices %q before its rows, want %d", announced, want)
		}
		r.Close()
	}

	session.expect("SELECT * FROM notes; "+export, "")
	harness.ExpectRows(t, l.first, "SELECT * FROM '"+exported+"' ORDER BY 1", "1", "2")
	if out, log, code := harness.Command(t, "", "backup", backups, "--addr", l.Flights[0]); code != 0 {
		t.Errorf("a backup after the dispute ends with %d:\n%s%s", code, out, log)
	}
}
