package mirror

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/scratchpg"
)

// postgres is a scratch server with the helpers of these tests.
type postgres struct {
	*scratchpg.Server
	t *testing.T
}

func startPostgres(t *testing.T) *postgres { return &postgres{scratchpg.Start(t), t} }

func (p *postgres) sql(texts ...string) []string {
	p.t.Helper()
	return p.SQL(texts...)
}

// await waits until a query in PostgreSQL has one value.
func (p *postgres) await(query, want string) {
	p.t.Helper()
	harness.Eventually(p.t, query, func(context.Context) error {
		if got := p.sql(query); !slices.Equal(got, []string{want}) {
			return fmt.Errorf("got %v, want %s", got, want)
		}
		return nil
	})
}

// version returns the major version of PostgreSQL.
func version(t *testing.T) int {
	out, err := exec.Command(filepath.Join(scratchpg.Bin, "postgres"), "--version").Output()
	harness.NoError(t, err)
	major, err := strconv.Atoi(string(regexp.MustCompile(`\d+`).Find(out)))
	harness.NoError(t, err)
	return major
}

func needVersion(t *testing.T, major int) {
	if version(t) < major {
		t.Skipf("needs PostgreSQL %d", major)
	}
}

// session opens a connection that lasts until the test ends, and returns a function that runs SQL in it.
func (p *postgres) session() func(text string) {
	conn, err := pgconn.Connect(harness.Context(p.t), p.URL())
	harness.NoError(p.t, err)
	p.t.Cleanup(func() { _ = conn.Close(context.Background()) }) // the server may be down
	return func(text string) {
		p.t.Helper()
		if err := conn.Exec(harness.Context(p.t), text).Close(); err != nil {
			p.t.Fatalf("%s: %v", text, err)
		}
	}
}

// keepWriting repeats a transaction until stop is called. It goes on after errors and restarts, but must succeed once.
func (p *postgres) keepWriting(next func() string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var writer sync.WaitGroup
	var err error
	commits := 0
	writer.Go(func() {
		for pace := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-pace {
			var conn *pgconn.PgConn
			if conn, err = pgconn.Connect(context.Background(), p.URL()+"&statement_timeout=30s"); err != nil {
				continue
			}
			for ; ctx.Err() == nil && !conn.IsClosed(); <-pace {
				// A cancelled call could commit after stop has returned.
				if err = conn.Exec(context.Background(), next()).Close(); err == nil {
					commits++
				}
			}
			_ = conn.Close(context.Background()) // the server may be down
		}
	})
	stop = sync.OnceFunc(func() {
		cancel()
		if writer.Wait(); commits == 0 {
			p.t.Errorf("no write has committed: %v", err)
		}
	})
	p.t.Cleanup(stop)
	return stop
}
