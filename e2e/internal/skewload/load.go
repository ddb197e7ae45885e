// Package skewload runs random transactions that invite write skew and phantoms, and checks their history.
//
// The transactions read and extend lists, each of which is a row, and sets, each of which is the rows that meet a condition.
// The clients survive any fault: after a statement without a reply, they go on in a new session.
package skewload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/isolation"
	"skein/internal/cli/client"
)

// Tables are the tables of a Load.
var Tables = []string{"skew_lists", "skew_rows"}

// Config describes a Load.
type Config struct {
	Gateways []string // the clients are spread over them
	Level    string   // of isolation
	Clients  int
	Seed     uint64
	Pause    time.Duration // after each transaction
}

// Load is the running clients.
type Load struct {
	t       *testing.T
	began   time.Time
	over    atomic.Bool
	running sync.WaitGroup
	commits atomic.Int64 // of transactions that have both read and written

	mu       sync.Mutex
	open     [openKeys]struct{ key, writes int }
	elements int // used so far
	history  []isolation.Transaction
	failures map[failure]int
	wrong    error // the first malformed result
}

// failure is the error of a kind of transaction.
type failure struct {
	kind  kind
	state string
}

// Start replaces the Tables through admin, and starts the clients.
func Start(t *testing.T, admin *client.Client, cfg Config) *Load {
	t.Helper()
	harness.MustExec(t, admin, "DROP TABLE IF EXISTS skew_lists, skew_rows")
	harness.MustCreate(t, admin, "CREATE TABLE skew_lists (k int PRIMARY KEY, v text) WITH (tablets = 2)")
	harness.MustCreate(t, admin, "CREATE TABLE skew_rows (element int PRIMARY KEY, k int) WITH (tablets = 2)")
	l := &Load{t: t, began: time.Now(), failures: map[failure]int{}}
	for i := range l.open {
		l.open[i].key = i
	}
	for id := range cfg.Clients {
		s := &session{load: l, id: id, level: cfg.Level, address: cfg.Gateways[id%len(cfg.Gateways)], random: rand.New(rand.NewPCG(cfg.Seed, uint64(id)))}
		l.running.Go(func() {
			defer s.close()
			for ; !l.over.Load(); time.Sleep(cfg.Pause) {
				s.step()
			}
		})
	}
	t.Cleanup(l.stop)
	return l
}

func (l *Load) stop() {
	l.over.Store(true)
	l.running.Wait()
}

// AwaitCommits waits until n more transactions have committed that have both read and written.
func (l *Load) AwaitCommits(n int64) {
	l.t.Helper()
	before := l.commits.Load()
	for done := range n { // The deadline is for one commit, because a busy machine makes them slowly.
		harness.Eventually(l.t, "commits of reads and writes", func(context.Context) error {
			if l.commits.Load()-before <= done {
				return fmt.Errorf("%d of %d are made", done, n)
			}
			return nil
		})
	}
}

// History stops the clients. It returns their transactions, and then a read of everything through c.
func (l *Load) History(c *client.Client) []isolation.Transaction {
	l.t.Helper()
	l.stop()
	l.t.Logf("%d transactions, %d commits of reads and writes, errors %v", len(l.history), l.commits.Load(), l.failures)
	harness.NoError(l.t, l.wrong)
	for f := range l.failures {
		if isRefusal(f.state) { // A load whose statements are refused would check nothing.
			l.t.Errorf("a transaction that %s failed with %s", f.kind, f.state)
		}
	}
	history := slices.Clone(l.history)
	for _, open := range l.open {
		for key := open.key; key >= 0; key -= openKeys {
			harness.Eventually(l.t, "the final read", func(ctx context.Context) error {
				last := isolation.Transaction{Client: -1, Began: time.Since(l.began), Outcome: isolation.Committed}
				op := readOf(key)
				rows, err := harness.Query(ctx, c, statementOf(op))
				if err == nil {
					op.List, err = parseElements(rows)
				}
				if err == nil {
					last.Ended, last.Ops = time.Since(l.began), []isolation.Op{op}
					history = append(history, last)
				}
				return err
			})
		}
	}
	return history
}

func isRefusal(state string) bool {
	return len(state) == 5 && slices.Contains([]string{"0A", "22", "23", "42", "XX"}, state[:2])
}

// ExpectSerializable stops the clients, and fails the test unless their History is serializable.
func (l *Load) ExpectSerializable(c *client.Client) {
	l.t.Helper()
	if err := isolation.CheckSerializable(l.History(c)); err != nil {
		l.t.Error(err)
	}
}

// ExpectOnlyConflicts stops the clients of a healthy cluster. It fails the test if a transaction that only reads or only
// inserts has failed.
func (l *Load) ExpectOnlyConflicts() {
	l.t.Helper()
	l.stop()
	for f, n := range l.failures {
		if f.kind != readsAndWrites {
			l.t.Errorf("%d transactions that %s failed with %q", n, f.kind, f.state)
		}
	}
}
