// Package mirror tests `skein mirror` against a real PostgreSQL. `make test-mirror` runs it.
package mirror

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/scratchpg"
	"skein/internal/cli/client"
)

const password = scratchpg.Password

func TestMain(m *testing.M) {
	if scratchpg.Bin == "" {
		fmt.Println("skipped: run make test-mirror")
		return
	}
	os.Exit(harness.Main(m))
}

// pair is a source and a target.
type pair struct {
	*postgres
	data, addr string
	server     *harness.DevServer
	skein      *client.Client
	source     string           // the mirror's URL, if it is not that of the superuser
	follower   *harness.Process // the latest mirror, if it is expected to go on
}

// startPair also makes the test parallel.
func startPair(t *testing.T, setup ...string) *pair {
	t.Parallel()
	return startPairWith(t, &postgres{scratchpg.StartFromTemplate(t), t}, setup)
}

// startAnotherPair starts a pair whose source differs from that of startPair.
func startAnotherPair(t *testing.T, setup ...string) *pair {
	return startPairWith(t, startPostgres(t), setup)
}

func startPairWith(t *testing.T, source *postgres, setup []string) *pair {
	p := &pair{postgres: source, data: t.TempDir(), addr: harness.FreePorts(t, 1)[0]}
	p.startSkein()
	p.sql(setup...)
	return p
}

func (p *pair) startSkein() {
	p.server = harness.StartDev(p.t, p.data, "--flight", p.addr)
	p.skein = harness.Dial(p.t, p.addr)
}

func (p *pair) arguments(flags []string) []string {
	return append([]string{"mirror", cmp.Or(p.source, p.URL()), "--addr", p.addr}, flags...)
}

func (p *pair) launch(flags ...string) *harness.Process {
	p.follower = nil
	m := harness.Start(p.t, p.arguments(flags)...)
	p.t.Cleanup(func() {
		if log := m.Stderr.String(); strings.Contains(log, password) {
			p.t.Errorf("the log has the password:\n%s", log)
		}
	})
	return m
}

// follow starts a mirror, and waits until it reads the stream.
func (p *pair) follow(flags ...string) *harness.Process {
	p.t.Helper()
	m := p.launch(flags...)
	p.follower = m
	p.eventually("the start", func(context.Context) error { return harness.ContainsAll(m.Stderr.String(), streaming) })
	return m
}

// streaming is in the log once for each start of the stream.
const streaming = " from position "

// eventually is harness.Eventually, but gives up when the mirror has failed.
func (p *pair) eventually(what string, f func(context.Context) error) {
	p.t.Helper()
	harness.Eventually(p.t, what, func(ctx context.Context) error {
		p.t.Helper()
		err := f(ctx)
		if err != nil && p.follower != nil {
			select {
			case <-p.follower.Exited:
				p.t.Fatalf("the mirror has ended; %s: %v", what, err)
			default:
			}
		}
		return err
	})
}

// loginAs creates a user of PostgreSQL, with which later mirrors connect.
func (p *pair) loginAs(name, attributes string) {
	p.sql("CREATE USER " + name + " " + attributes + " PASSWORD '" + password + "'")
	p.source = strings.Replace(p.URL(), "//postgres", "//"+name, 1)
}

// settle waits until the mirror of a home schema has passed PostgreSQL's present, with all its tables.
func (p *pair) settle(home string) {
	p.t.Helper()
	for range 2 { // The second round follows a look at the catalog.
		goal := p.sql("SELECT pg_logical_emit_message(true, 'test', '')")[0]
		p.eventually("position "+goal, func(ctx context.Context) error {
			got, err := texts(ctx, p.skein, `SELECT position FROM `+home+`.skein_mirrors WHERE definition LIKE '%"Copied":true%'`)
			if err == nil && (len(got) == 0 || p.sql("SELECT pg_lsn '" + got[0] + "' >= '" + goal + "'")[0] != "t") {
				err = fmt.Errorf("complete mirrors are at %v", got)
			}
			return err
		})
	}
}

// awaitState waits until skein.mirrors has a state for a table, and some texts in its detail.
func (p *pair) awaitState(table, state string, details ...string) {
	p.t.Helper()
	p.eventually("the state of "+table, func(ctx context.Context) error {
		got, err := texts(ctx, p.skein, "SELECT '<' || state || '> ' || coalesce(detail, '') FROM skein.mirrors WHERE table_name = '"+table+"'")
		return cmp.Or(err, harness.ContainsAll(strings.Join(got, "\n"), append(details, "<"+state+">")...))
	})
}

// awaitTables waits until Skein has exactly these tables beside the state, and so no staging table.
func (p *pair) awaitTables(want ...string) {
	p.t.Helper()
	slices.Sort(want)
	harness.Until(p.t, p.skein, `SELECT table_name FROM information_schema.tables
		WHERE table_schema = 'public' AND table_type = 'BASE TABLE' AND table_name NOT LIKE 'skein_mirror%' ORDER BY 1`, want...)
}

// asMirror returns a session of Skein that may write to the mirror's tables.
func (p *pair) asMirror() *client.Client {
	p.t.Helper()
	ids, err := texts(harness.Context(p.t), p.skein, "SELECT id FROM skein_mirrors")
	harness.NoError(p.t, err)
	c := harness.Dial(p.t, p.addr)
	harness.MustExec(p.t, c, "SET skein.mirror = '"+ids[0]+"'")
	return c
}

// expectCopies checks which tables a part of a log has copied. Their names are sorted, and separated by commas.
func expectCopies(t *testing.T, log, want string) {
	t.Helper()
	var got []string
	for _, match := range regexp.MustCompile(`copying "\w+"\."(\w+)"`).FindAllStringSubmatch(log, -1) {
		got = append(got, match[1])
	}
	if slices.Sort(got); strings.Join(slices.Compact(got), ",") != want {
		t.Errorf("the mirror has copied %v, want [%s]", got, want)
	}
}

// afterStart returns the log since the first start of the stream.
func afterStart(m *harness.Process) string {
	_, log, _ := strings.Cut(m.Stderr.String(), streaming)
	return log
}

func (p *pair) succeed(flags ...string) {
	p.t.Helper()
	if _, stderr, code := harness.Command(p.t, "", p.arguments(flags)...); code != 0 {
		p.t.Fatal(stderr)
	}
}

// same waits until all rows of the tables are equal.
func (p *pair) same(tables ...string) {
	p.t.Helper()
	for _, table := range tables {
		query := "SELECT whole::text FROM " + table + " whole"
		p.sameRows(query, query)
	}
}

func (p *pair) sameRows(source, target string) {
	p.t.Helper()
	want := p.sql(source)
	slices.Sort(want)
	p.eventually(target, func(ctx context.Context) error {
		got, err := texts(ctx, p.skein, target)
		if slices.Sort(got); err != nil || slices.Equal(got, want) {
			return err
		}
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				return fmt.Errorf("%d rows of %d; got\n%.600s\nwant\n%.600s", len(got), len(want), got[i], want[i])
			}
		}
		return fmt.Errorf("%d rows of %d", len(got), len(want))
	})
}

func texts(ctx context.Context, c *client.Client, query string) (rows []string, _ error) {
	err := c.QueryWith(ctx, query, nil, func(batch arrow.RecordBatch) {
		for i := range int(batch.NumRows()) {
			rows = append(rows, strings.Clone(batch.Column(0).ValueStr(i)))
		}
	})
	return rows, err
}

// leftInSource counts PostgreSQL's slots and publications.
const leftInSource = "SELECT (SELECT count(*) FROM pg_replication_slots) + (SELECT count(*) FROM pg_publication)"

// steady fails if a mirror has needed a new copy or attempt.
func steady(t *testing.T, m *harness.Process) {
	t.Helper()
	if log := m.Stderr.String(); strings.Contains(log, "needs a new copy") || strings.Contains(log, "retrying") {
		t.Error("the mirror has not just followed the stream")
	}
}

// awaitOnly waits until a value in Skein has changed from one to another, and allows no value between.
func (p *pair) awaitOnly(query, before, after string) {
	p.t.Helper()
	p.eventually(query, func(ctx context.Context) error {
		got, err := texts(ctx, p.skein, query)
		if err != nil || got[0] == after {
			return err
		}
		if got[0] != before {
			p.t.Fatalf("%s is %s, which is part of a transaction", query, got[0])
		}
		return fmt.Errorf("still %s", before)
	})
}
