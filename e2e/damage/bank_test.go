package damage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// writer is a series of transactions, each of which adds its number to a table.
type writer struct {
	table      string
	every      int      // it writes in one of so many rounds
	statements []string // with # for the number
	read       string   // returns each number, negated if its rows are wrong
}

var writers = [...]writer{
	{"transfers", 1, []string{
		"BEGIN",
		"UPDATE checking SET balance = balance - # WHERE id = # % 10",
		"UPDATE savings SET balance = balance + # WHERE id = # % 7",
		"INSERT INTO transfers VALUES (#)",
		"COMMIT",
	}, "SELECT id FROM transfers"},
	{"ledger", 1, []string{"INSERT INTO ledger VALUES (#, repeat(md5('#'), 8))"},
		"SELECT CASE WHEN note = repeat(md5(id::text), 8) THEN id ELSE -id END FROM ledger"},
	{"loads", 8, []string{"INSERT INTO loads SELECT #, n, md5((n + #)::text) FROM generate_series(1, 3000) n"},
		"SELECT CASE WHEN count(*) = 3000 AND bool_and(body = md5((n + id)::text)) THEN id ELSE -id END FROM loads GROUP BY id"},
}

// The balances of each table of accounts must match the transfers.
var balances = map[string]string{
	"checking": "SELECT count(*), sum(balance) + (SELECT coalesce(sum(id), 0) FROM transfers) FROM checking",
	"savings":  "SELECT count(*), sum(balance) - (SELECT coalesce(sum(id), 0) FROM transfers) FROM savings",
}

// bank is a workload, and the record of what was acknowledged.
type bank struct {
	mu    sync.Mutex
	last  int // the last number that was tried
	acked [len(writers)][]string
}

func newBank(t *testing.T, c *client.Client) *bank {
	t.Helper()
	for _, statement := range []string{
		"CREATE TABLE checking (id int PRIMARY KEY, balance bigint, note text)",
		"CREATE TABLE savings (id int PRIMARY KEY, balance bigint)",
		"CREATE TABLE transfers (id int PRIMARY KEY)", "CREATE TABLE ledger (id int, note text)",
		"CREATE TABLE loads (id int, n int, body text)",
		"INSERT INTO checking SELECT n, 1000, NULL FROM generate_series(0, 9) n", "INSERT INTO savings SELECT id, balance FROM checking",
	} {
		harness.MustExec(t, c, statement)
	}
	return new(bank)
}

func (b *bank) clone() *bank {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := &bank{last: b.last}
	for i := range b.acked {
		out.acked[i] = slices.Clone(b.acked[i])
	}
	return out
}

// write tries one transaction of a writer.
func (b *bank) write(ctx context.Context, c *client.Client, w int) error {
	b.mu.Lock()
	b.last++
	number := fmt.Sprint(b.last)
	b.mu.Unlock()
	for _, statement := range writers[w].statements {
		if _, err := c.Exec(ctx, strings.ReplaceAll(statement, "#", number)); err != nil {
			_, _ = c.Exec(ctx, "ROLLBACK") // The transaction or the server may be gone.
			return err
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.acked[w] = append(b.acked[w], number)
	return nil
}

// underWrites runs two sessions, and calls event when they have completed some rounds. They write until it returns, or
// until they fail during it.
func (b *bank) underWrites(t *testing.T, address string, rounds int, event func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var sessions sync.WaitGroup
	defer sessions.Wait()
	defer cancel()
	before := len(b.clone().acked[0])
	reached := func() bool { return len(b.clone().acked[0]) >= before+rounds }
	for range 2 {
		c := harness.Dial(t, address)
		sessions.Go(func() {
			defer c.EndSession()
			for round := 0; round < 20*rounds; round++ {
				for w := range writers {
					if round%writers[w].every == 0 && b.write(ctx, c, w) != nil && (reached() || ctx.Err() != nil) {
						return
					}
				}
			}
		})
	}
	harness.Eventually(t, "writing", func(context.Context) error {
		if !reached() {
			return errors.New("too few transfers are acknowledged")
		}
		return nil
	})
	event()
}

// audit is the result of reading every table.
type audit struct {
	wrong    []string // rows that no series of whole transactions gives
	missing  []string // acknowledged transactions
	corrupt  []string // tables whose queries fail with XX001
	failure  error    // of the other queries
	contents string   // the numbers of all transactions
}

func (b *bank) audit(ctx context.Context, c *client.Client) (a audit) {
	acked := b.clone().acked
	query := func(table, text string) ([]string, bool) {
		rows, err := harness.Query(ctx, c, text)
		if harness.SQLState(err) == string(sqlstate.DataCorrupted) {
			a.corrupt = append(a.corrupt, table)
		} else if err != nil && a.failure == nil {
			a.failure = fmt.Errorf("reading %s: %w", table, err)
		}
		slices.Sort(rows)
		return rows, err == nil
	}
	for i, w := range writers {
		rows, ok := query(w.table, w.read)
		if !ok {
			continue
		}
		a.contents += fmt.Sprintln(w.table, rows)
		for k, row := range rows {
			if strings.HasPrefix(row, "-") || (k > 0 && row == rows[k-1]) {
				a.wrong = append(a.wrong, fmt.Sprintf("%s has a wrong or repeated %s", w.table, row))
			}
		}
		if lost := slices.DeleteFunc(acked[i], func(number string) bool { return slices.Contains(rows, number) }); len(lost) > 0 {
			a.missing = append(a.missing, fmt.Sprintf("%s lacks %d, the first is %s", w.table, len(lost), lost[0]))
		}
	}
	for table, text := range balances {
		if rows, ok := query(table, text); ok && !slices.Equal(rows, []string{"10,10000"}) {
			a.wrong = append(a.wrong, fmt.Sprintf("%s has the count and total %v", table, rows))
		}
	}
	return a
}

// expectRight fails the test if any answer was wrong or incomplete.
func (a audit) expectRight(t *testing.T) {
	t.Helper()
	if len(a.wrong)+len(a.missing) > 0 {
		t.Fatalf("wrong answers: %q", slices.Concat(a.wrong, a.missing))
	}
}

// awaitRight waits until every table answers, and returns the contents. No answer on the way may be wrong.
func (b *bank) awaitRight(t *testing.T, c *client.Client) (contents string) {
	t.Helper()
	harness.Eventually(t, "reading all tables", func(ctx context.Context) error {
		a := b.audit(ctx, c)
		a.expectRight(t)
		if contents = a.contents; len(a.corrupt) > 0 {
			return fmt.Errorf("%v are corrupt", a.corrupt)
		}
		return a.failure
	})
	return contents
}

// awaitWrites waits until each writer has committed once more.
func (b *bank) awaitWrites(t *testing.T, c *client.Client) {
	t.Helper()
	for w := range writers {
		harness.Eventually(t, "writing to "+writers[w].table, func(ctx context.Context) error { return b.write(ctx, c, w) })
	}
}
