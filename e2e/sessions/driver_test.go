package sessions

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const password = "a long secret"

// connection sends a text in one of its driver's ways, and returns the first value of the result.
type connection func(way, text string) (string, error)

// driver is a client program. Each has the way "query".
type driver struct {
	name string
	ways []string // to run a statement
	// calls says that it also has the ways ingest, option, begin, commit, rollback and reconnect, which take no SQL.
	calls   bool
	connect func(t *testing.T, address, user string) connection
}

func stockCookies() []flight.ClientMiddleware {
	return []flight.ClientMiddleware{flight.NewClientCookieMiddleware()}
}

func goDrivers() []driver {
	return []driver{
		{name: "go_updates", ways: []string{"update"}, connect: inProcess(stockCookies)},
		{name: "go_mixed", ways: []string{"query", "update"}, connect: inProcess(stockCookies)},
		{name: "go_skein", ways: []string{"query", "update"}, connect: inProcess(client.Cookies)},
	}
}

func otherDrivers(t *testing.T) []driver {
	python, jar := os.Getenv("E2E_SESSIONS_PYTHON"), os.Getenv("E2E_JDBC")
	if python == "" || jar == "" {
		t.Skip("make test-sessions installs the drivers")
	}
	const script = "testdata/driver.py"
	all := []string{"query", "update", "prepared"}
	return []driver{
		{name: "adbc_updates", ways: []string{"update"}, connect: program(python, script, "adbc", "authorization")},
		{name: "adbc", ways: all, calls: true, connect: program(python, script, "adbc", "authorization")},
		{name: "adbc_cookies", ways: all, calls: true, connect: program(python, script, "adbc", "cookie")},
		{name: "pyarrow", ways: []string{"query"}, connect: program(python, script, "pyarrow", "cookie")},
		{name: "pyarrow_first", ways: []string{"query"}, connect: program(python, script, "pyarrow", "first")},
		{name: "jdbc", ways: all, connect: program("java", "--add-opens=java.base/java.nio=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow",
			"-XX:TieredStopAtLevel=1", "-cp", jar, "testdata/Driver.java")},
	}
}

func inProcess(middleware func() []flight.ClientMiddleware) func(*testing.T, string, string) connection {
	return func(t *testing.T, address, user string) connection {
		c, err := flightsql.NewClient(address, nil, middleware(), grpc.WithTransportCredentials(insecure.NewCredentials()))
		harness.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
		ctx := t.Context()
		if user != "" {
			ctx, err = c.Client.AuthenticateBasicToken(ctx, user, password)
			harness.NoError(t, err)
		}
		_, err = c.Execute(ctx, "SELECT 1") // It gets a token.
		harness.NoError(t, err)
		return func(way, text string) (value string, _ error) {
			if way == "update" {
				_, err := c.ExecuteUpdate(ctx, text)
				return "", err
			}
			info, err := c.Execute(ctx, text)
			if err != nil || len(info.Endpoint) == 0 {
				return "", err
			}
			rows, err := c.DoGet(ctx, info.Endpoint[0].Ticket)
			if err != nil {
				return "", err
			}
			defer rows.Release()
			for rows.Next() {
				if batch := rows.RecordBatch(); batch.NumRows() > 0 && batch.NumCols() > 0 {
					value = strings.Clone(batch.Column(0).ValueStr(0))
				}
			}
			return value, rows.Err()
		}
	}
}

// program runs a driver that reads lines of "WAY TEXT". It answers its start and each line with "ok VALUE" or an error.
func program(command ...string) func(*testing.T, string, string) connection {
	return func(t *testing.T, address, user string) connection {
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		var log harness.LockedBuffer
		cmd.Args, cmd.Stderr = append(cmd.Args, address, user, password), &log
		in, err := cmd.StdinPipe()
		harness.NoError(t, err)
		out, err := cmd.StdoutPipe()
		harness.NoError(t, errors.Join(err, cmd.Start()))
		t.Cleanup(func() { _ = cmd.Wait() })
		lines := bufio.NewScanner(out)
		answer := func() (string, error) {
			if !lines.Scan() {
				return "", fmt.Errorf("the driver has ended: %s", log.String())
			}
			if value, ok := strings.CutPrefix(lines.Text(), "ok "); ok {
				return value, nil
			}
			return "", errors.New(lines.Text())
		}
		_, err = answer()
		harness.NoError(t, err)
		return func(way, text string) (string, error) {
			if _, err := fmt.Fprintln(in, way, text); err != nil {
				return "", err
			}
			return answer()
		}
	}
}
