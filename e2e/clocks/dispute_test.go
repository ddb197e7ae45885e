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

// A gateway that hears two workers of release 0.6, 30 s apart, cannot tell whether its snapshots have every commit.
func TestNothingIsStoredFromADisputedSnapshot(t *testing.T) {
	files := t.TempDir()
	l := planLab(t, "0d0e464", "--file-roots", files)
	postgres := harness.FreePorts(t, 1)[0]
	l.GatewayArgs[0] = append(l.GatewayArgs[0], "--postgres", postgres)
	for i := range l.Gateways {
		l.gateways[i] = harness.NewClock(t, "")
	}
	l.start()
	l.exec("CALL skein.set_setting('rebalance', 'false')", "CREATE TABLE notes (id int PRIMARY KEY)", "INSERT INTO notes VALUES (1)")
	l.lead("notes", 0)
	l.workers[1].Set(30 * time.Second)
	awaitHealth(t, l.first, `^clocks warning Wrong clock: node 2 is 30.0 s ahead\.$`)

	var notices string
	config, err := pgconn.ParseConfig("postgres://skein@" + postgres + "/skein?sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { notices += n.Message }
	conn, err := pgconn.ConnectConfig(harness.Context(t), config)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.Background())
	// expect runs statements over PostgreSQL's protocol. want is a part of their error or notices, or "" for neither.
	expect := func(statements, want string) {
		t.Helper()
		notices = ""
		if _, err := conn.Exec(harness.Context(t), statements).ReadAll(); err != nil {
			notices += err.Error()
		}
		if !strings.Contains(notices, want) || want == "" && notices != "" {
			t.Errorf("%s reports %q, want %q", statements, notices, want)
		}
	}

	const refusal, warning = "is refused, because the clocks of the workers that answer", "the result may lack recent changes"
	l.Workers[2].Kill()
	harness.Eventually(t, "a refused write", func(ctx context.Context) error {
		_, err := l.first.Exec(ctx, "DELETE FROM notes WHERE id = 2")
		if err != nil && strings.Contains(err.Error(), refusal) {
			return nil
		}
		return fmt.Errorf("the write ends with %v", err)
	})
	exported := filepath.Join(files, "notes.csv")
	export := "COPY notes TO '" + exported + "'"
	expect(export, refusal)
	expect("COPY (SELECT * FROM notes AS OF SYSTEM TIME '-1s') TO '"+exported+"'", refusal)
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
	expect("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM notes", warning)
	overFlight := harness.Dial(t, l.Flights[0])
	harness.MustExec(t, overFlight, "BEGIN ISOLATION LEVEL REPEATABLE READ")
	harness.ExpectRows(t, overFlight, "SELECT * FROM notes", "1")

	// A transaction keeps its snapshot when the dispute ends.
	l.startWorker(2)
	harness.Eventually(t, "a write", func(ctx context.Context) error {
		_, err := l.first.Exec(ctx, "DELETE FROM notes WHERE id = 2")
		return err
	})
	expect("SELECT * FROM notes", warning)
	expect("SAVEPOINT s; "+export, "SQLSTATE 40001")
	expect("ROLLBACK TO s; INSERT INTO notes SELECT id + 1 FROM notes", "SQLSTATE 40001")
	expect("ROLLBACK TO s; DO $$ DECLARE n int; BEGIN SELECT count(*) INTO n FROM notes; INSERT INTO notes VALUES (n + 9); END $$", "SQLSTATE 40001")
	expect("ROLLBACK", "")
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

	expect("INSERT INTO notes SELECT id + 1 FROM notes; SELECT * FROM notes; "+export, "")
	harness.ExpectRows(t, l.first, "SELECT count(*) FROM '"+exported+"'", "2")
	if out, log, code := harness.Command(t, "", "backup", backups, "--addr", l.Flights[0]); code != 0 {
		t.Errorf("a backup after the dispute ends with %d:\n%s%s", code, out, log)
	}
}
