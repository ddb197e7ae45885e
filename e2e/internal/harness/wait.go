package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"skein/internal/cli/client"
	"skein/sqlstate"
)

// Timeout bounds every wait of these tests; reaching it is a failure.
const Timeout = time.Minute

// Context ends after Timeout, or with the test.
func Context(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	t.Cleanup(cancel)
	return ctx
}

// Eventually retries an operation that may fail while leaders are elected.
func Eventually(t *testing.T, what string, f func(context.Context) error) {
	t.Helper()
	EventuallyIn(Context(t), t, what, f)
}

// EventuallyIn is Eventually with the deadline of ctx.
func EventuallyIn(ctx context.Context, t *testing.T, what string, f func(context.Context) error) {
	t.Helper()
	pace := time.NewTicker(50 * time.Millisecond)
	defer pace.Stop()
	var before error // The last attempt often reports only the deadline.
	for {
		err := f(ctx)
		if err == nil {
			return
		}
		select {
		case <-pace.C:
			if ctx.Err() == nil {
				before = err
			}
		case <-ctx.Done():
			t.Fatalf("%s: %v (the attempt before: %v)", what, err, before)
		}
	}
}

// Until waits for the rows of a query.
func Until(t *testing.T, c *client.Client, text string, want ...string) {
	t.Helper()
	var last []string
	Eventually(t, text, func(ctx context.Context) error {
		got, err := Query(ctx, c, text)
		if err != nil {
			return fmt.Errorf("%w; rows before were %v, want %v", err, last, want)
		}
		if last = got; !slices.Equal(got, want) {
			return fmt.Errorf("%v, want %v", got, want)
		}
		return nil
	})
}

// AwaitAnswer is Until for rows that are joined by spaces.
func AwaitAnswer(t *testing.T, c *client.Client, statement, want string) {
	t.Helper()
	Eventually(t, statement, func(ctx context.Context) error {
		rows, err := Query(ctx, c, statement)
		if got := strings.Join(rows, " "); err == nil && got != want {
			err = fmt.Errorf("%s, want %s", got, want)
		}
		return err
	})
}

// ExpectAnswer waits for an answer to a query. The first one must be right.
func ExpectAnswer(t *testing.T, c *client.Client, statement, want string) {
	t.Helper()
	var rows []string
	Eventually(t, statement, func(ctx context.Context) (err error) {
		rows, err = Query(ctx, c, statement)
		return err
	})
	if got := strings.Join(rows, " "); got != want {
		t.Fatalf("%s: got %s, want %s", statement, got, want)
	}
}

// AwaitNodes waits until n workers are reachable.
func AwaitNodes(t *testing.T, c *client.Client, n int) {
	t.Helper()
	Eventually(t, "waiting for the workers", func(ctx context.Context) error {
		rows, err := Query(ctx, c, "SELECT count(*) FROM skein.nodes WHERE reachable")
		if err == nil && rows[0] != strconv.Itoa(n) {
			err = fmt.Errorf("%s of %d serve", rows[0], n)
		}
		return err
	})
}

// AwaitConsistent waits until a check has reached every replica. Any finding fails the test at once.
func AwaitConsistent(t *testing.T, c *client.Client) {
	t.Helper()
	Eventually(t, "a complete check", func(ctx context.Context) error {
		rows, err := Query(ctx, c, "CALL skein.check_consistency()")
		for _, row := range rows {
			if strings.Contains(row, ",incomplete,") {
				err = fmt.Errorf("%s", row)
			} else if !strings.Contains(row, ",consistent,") {
				t.Fatalf("the check has found %s", row)
			}
		}
		return err
	})
}

// MustCreate repeats a CREATE TABLE until the table exists.
func MustCreate(t *testing.T, c *client.Client, table string) {
	t.Helper()
	Eventually(t, "creating the table", func(ctx context.Context) error {
		_, err := c.Exec(ctx, table)
		if err != nil && SQLState(err) == string(sqlstate.DuplicateTable) {
			return nil
		}
		return err
	})
}

// AwaitListener waits until an address accepts connections.
func AwaitListener(t *testing.T, address string) {
	t.Helper()
	Eventually(t, "reaching "+address, func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// AwaitReady waits until /readyz at an HTTP address succeeds.
func AwaitReady(t *testing.T, address string) {
	t.Helper()
	awaitReadyz(t, address, http.StatusOK)
}

// AwaitUnready waits until /readyz at an HTTP address fails with some texts.
func AwaitUnready(t *testing.T, address string, texts ...string) {
	t.Helper()
	awaitReadyz(t, address, http.StatusServiceUnavailable, texts...)
}

func awaitReadyz(t *testing.T, address string, status int, texts ...string) {
	t.Helper()
	Eventually(t, "/readyz of "+address, func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/readyz", nil)
		if err != nil {
			return err
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(response.Body)
		if err := errors.Join(err, response.Body.Close()); err != nil {
			return err
		}
		if response.StatusCode != status {
			return fmt.Errorf("%s: %s", response.Status, body)
		}
		return ContainsAll(string(body), texts...)
	})
}
