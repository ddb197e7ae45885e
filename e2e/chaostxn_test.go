package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/isolation"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// txnClients is the number of clients of each workload.
const txnClients = 4

// runSQL runs a statement in a session and returns its rows as CSV lines.
type runSQL func(statement string) ([]string, error)

// txnSession is a client's session on one gateway. It belongs to one goroutine.
type txnSession struct {
	id      int
	random  *rand.Rand
	address string
	// run is send, unless a test has planted a fault in between.
	run    runSQL
	client *client.Client // nil if the next transaction needs a new session
	states map[string]int // errors by SQLSTATE
}

// errNoReply marks a statement that the gateway may have run, or may still run.
var errNoReply = errors.New("no reply")

// connect opens a session if there is none. Its timeouts free the locks of an abandoned
// session, and end a wait for a lock before the client gives up.
func (s *txnSession) connect() (err error) {
	if s.client != nil {
		return nil
	}
	if s.client, err = client.Dial(s.address); err != nil {
		return err
	}
	if _, err = s.send("SET idle_in_transaction_session_timeout = '3s'; SET lock_timeout = '2s'"); err != nil {
		s.abandon()
	}
	return err
}

func (s *txnSession) abandon() {
	if s.client != nil {
		_ = s.client.Close() // the gateway may be gone
		s.client = nil
	}
}

// send abandons the session after a statement without a reply. That statement could
// arrive after a ROLLBACK, and would then commit by itself.
func (s *txnSession) send(statement string) ([]string, error) {
	if s.client == nil {
		return nil, errNoReply
	}
	ctx, cancel := context.WithTimeout(context.Background(), chaosTimeout)
	defer cancel()
	rows, err := harness.Query(ctx, s.client, statement)
	if err == nil {
		return rows, nil
	}
	state := harness.SQLState(err)
	s.states[state]++
	switch state {
	case "", string(sqlstate.QueryCanceled): // the deadline may pass on the gateway first
		s.abandon()
		return nil, errors.Join(errNoReply, err)
	case string(sqlstate.SessionExpired):
		s.abandon()
	}
	return nil, err
}

// survives reports whether a transaction goes on after the error of a statement.
func (s *txnSession) survives(err error) bool {
	state := harness.SQLState(err)
	return s.client != nil && !strings.HasPrefix(state, "40") && !strings.HasPrefix(state, "25")
}

// errRollBack makes transact roll back a transaction that has not failed.
var errRollBack = errors.New("rolled back by choice")

// transact runs body between begin and COMMIT. It rolls back if body fails.
func (s *txnSession) transact(begin string, body func() error) isolation.Outcome {
	outcome := isolation.Aborted
	_, err := s.run(begin)
	if err == nil {
		err = body()
	}
	if err == nil {
		_, err = s.run("COMMIT")
		outcome = outcomeOf(err)
	}
	if err != nil {
		if _, err := s.run("ROLLBACK"); err != nil {
			s.abandon()
		}
	}
	return outcome
}

// outcomeOf interprets the reply to a COMMIT or to an autocommit statement.
func outcomeOf(err error) isolation.Outcome {
	switch {
	case err == nil:
		return isolation.Committed
	case errors.Is(err, errNoReply), harness.SQLState(err) == string(sqlstate.UnknownTxnOutcome):
		return isolation.Unknown
	}
	return isolation.Aborted
}

// txnWorkload is a set of tables, random transactions on them, and a check of their history.
type txnWorkload interface {
	// create makes the tables and their first rows.
	create(t *testing.T, c *client.Client)
	// tables returns the names of the tables.
	tables() []string
	// step runs one transaction and records it. Sessions call it concurrently.
	step(s *txnSession) isolation.Outcome
	// check reads the final state while no step runs. It returns an *isolation.Anomaly if
	// the history is invalid, and another error if the read fails.
	check(ctx context.Context, c *client.Client) error
}

// txnLoad is the clients of a workload. They are spread over the gateways.
type txnLoad struct {
	workload txnWorkload
	sessions []*txnSession
	commits  []atomic.Int64 // by session
	over     atomic.Bool
	all      sync.WaitGroup

	mu       sync.Mutex
	outcomes map[isolation.Outcome]int
}

// startTxnLoad starts clients whose choices follow from a seed. If plant is not nil, each
// session sends its statements through the function that plant makes for it.
func startTxnLoad(f *harness.Cluster, workload txnWorkload, clients int, seed uint64, plant func(runSQL) runSQL) *txnLoad {
	l := &txnLoad{workload: workload, commits: make([]atomic.Int64, clients), outcomes: map[isolation.Outcome]int{}}
	for id := range clients {
		s := &txnSession{id: id, random: rand.New(rand.NewPCG(seed, uint64(id))), address: f.Flights[id%len(f.Flights)], states: map[string]int{}}
		if s.run = s.send; plant != nil {
			s.run = plant(s.send)
		}
		l.sessions = append(l.sessions, s)
		l.all.Go(func() { l.drive(s) })
	}
	f.T.Cleanup(l.stop)
	return l
}

func (l *txnLoad) drive(s *txnSession) {
	defer s.abandon()
	for !l.over.Load() {
		if s.connect() != nil {
			pauseFor(context.Background(), 50*time.Millisecond)
			continue
		}
		outcome := l.workload.step(s)
		if outcome == isolation.Committed {
			l.commits[s.id].Add(1)
		}
		l.mu.Lock()
		l.outcomes[outcome]++
		l.mu.Unlock()
	}
}

// awaitCommits waits until every client has committed n more transactions.
func (l *txnLoad) awaitCommits(t *testing.T, n int64) {
	t.Helper()
	var before []int64
	for i := range l.commits {
		before = append(before, l.commits[i].Load())
	}
	for done := range n { // The deadline is for one commit, because a busy machine makes them slowly.
		harness.Eventually(t, fmt.Sprintf("commits on %v", l.workload.tables()), func(context.Context) error {
			for i := range before {
				if l.commits[i].Load()-before[i] <= done {
					return fmt.Errorf("client %d has made %d of %d", i, done, n)
				}
			}
			return nil
		})
	}
}

func (l *txnLoad) stop() {
	l.over.Store(true)
	l.all.Wait()
}

// check stops the clients and returns the anomaly of their history, if it has one.
func (l *txnLoad) check(t *testing.T, c *client.Client) (anomaly error) {
	t.Helper()
	l.stop()
	states := map[string]int{}
	for _, s := range l.sessions {
		for state, n := range s.states {
			states[state] += n
		}
	}
	t.Logf("transactions on %v: %v, errors %v", l.workload.tables(), l.outcomes, states)
	for state := range states {
		// A workload whose statements are refused would check nothing.
		if strings.HasPrefix(state, "42") || strings.HasPrefix(state, "22") || state == "0A000" || state == "3B001" || state == "XX000" {
			t.Errorf("statements on %v failed with %s", l.workload.tables(), state)
		}
	}
	harness.Eventually(t, "the final read", func(ctx context.Context) error {
		err := l.workload.check(ctx, c)
		if errors.As(err, new(*isolation.Anomaly)) {
			anomaly, err = err, nil
		}
		return err
	})
	return anomaly
}

// garbage is the anomaly of rows that a workload cannot have written.
func garbage(statement string, rows []string) error {
	return &isolation.Anomaly{Kind: isolation.GarbageRead, Evidence: fmt.Sprintf("%s returns %q", statement, rows)}
}
