package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
)

// viewers are the connections to a table that is large enough for identical queries to share a run.
type viewers struct {
	*server
	conns []*pgx.Conn
}

func startViewers(t *testing.T) viewers {
	v := viewers{server: start(t)}
	for range 6 {
		v.conns = append(v.conns, v.connect(t))
	}
	mustExec(t, v.conns[0], "CREATE TABLE hits AS SELECT i AS n FROM range(600000) r(i)", "ANALYZE hits")
	return v
}

func (v viewers) together(t *testing.T, run func(viewer int, conn *pgx.Conn) error) {
	t.Helper()
	var group errgroup.Group
	for viewer, conn := range v.conns {
		group.Go(func() error { return run(viewer, conn) })
	}
	harness.NoError(t, group.Wait())
}

func (v viewers) haveShared(t *testing.T) bool {
	return !strings.Contains(harness.MetricsText(t, v.HTTP), "\nskein_gateway_shared_results_total 0\n")
}

func TestQueriesShareOnlyWithEqualParameters(t *testing.T) {
	t.Parallel()
	v := startViewers(t)
	harness.Eventually(t, "a shared result", func(context.Context) error {
		v.together(t, func(viewer int, conn *pgx.Conn) error {
			least, got := int64(viewer%2*1000), int64(0)
			err := conn.QueryRow(harness.Context(t), "SELECT count(DISTINCT md5(n::text)) FROM hits WHERE n >= $1", least).Scan(&got)
			if err == nil && got != 600000-least {
				return fmt.Errorf("viewer %d has counted %d rows from %d on", viewer, got, least)
			}
			return err
		})
		if !v.haveShared(t) {
			return errors.New("no queries have overlapped")
		}
		return nil
	})
}

// A shared run would compute all rows, although the client wants one.
func TestQueryWithARowLimitSharesNoRun(t *testing.T) {
	t.Parallel()
	v := startViewers(t)
	for range 3 {
		v.together(t, func(_ int, conn *pgx.Conn) error {
			first, err := firstValue(conn, "SELECT n % 10, count(DISTINCT md5(n::text)) FROM hits GROUP BY 1 ORDER BY 1")
			if err == nil && first != "0" {
				return fmt.Errorf("the first value is %q", first)
			}
			return err
		})
	}
	if v.haveShared(t) {
		t.Error("a result was shared")
	}
}

// firstValue executes a query with a limit of one row.
func firstValue(conn *pgx.Conn, text string) (value string, failure error) {
	wire := conn.PgConn().Frontend()
	for _, m := range []pgproto3.FrontendMessage{&pgproto3.Parse{Query: text}, &pgproto3.Bind{}, &pgproto3.Execute{MaxRows: 1}, &pgproto3.Sync{}} {
		wire.Send(m)
	}
	if err := wire.Flush(); err != nil {
		return "", err
	}
	for {
		m, err := wire.Receive()
		if err != nil {
			return "", err
		}
		switch m := m.(type) {
		case *pgproto3.DataRow:
			value = string(m.Values[0])
		case *pgproto3.ErrorResponse:
			failure = errors.New(m.Message)
		case *pgproto3.ReadyForQuery:
			return value, failure
		}
	}
}
