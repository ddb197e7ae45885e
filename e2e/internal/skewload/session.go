package skewload

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/isolation"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

const (
	// replyTimeout is how long a client waits before it gives up its session.
	replyTimeout = 10 * time.Second
	// redialPause keeps a client without a gateway from spinning.
	redialPause = 50 * time.Millisecond
)

// kind says what a transaction does.
type kind string

const (
	onlyReads      kind = "only reads"
	onlyInserts    kind = "only inserts"
	readsAndWrites kind = "reads and writes"
)

// errNoReply marks a statement that the gateway may have run, or may still run.
var errNoReply = errors.New("no reply")

// session is one client. It belongs to one goroutine.
type session struct {
	load           *Load
	id             int
	level, address string
	random         *rand.Rand
	client         *client.Client // nil if the next transaction needs a new session
}

// connect opens a session if there is none. Its timeout frees the locks of an abandoned session.
func (s *session) connect() (err error) {
	if s.client != nil {
		return nil
	}
	s.client, err = client.Dial(s.address)
	if err != nil {
		return err
	}
	if _, err = s.run("SET idle_in_transaction_session_timeout = '10s'"); err != nil {
		s.close()
	}
	return err
}

func (s *session) close() {
	if s.client != nil {
		_ = s.client.Close() // The gateway may be gone.
		s.client = nil
	}
}

// run abandons the session after a statement without a reply. That statement could arrive after a ROLLBACK, and would then
// commit by itself.
func (s *session) run(statement string) ([]string, error) {
	if s.client == nil {
		return nil, errNoReply
	}
	ctx, cancel := context.WithTimeout(context.Background(), replyTimeout)
	defer cancel()
	rows, err := harness.Query(ctx, s.client, statement)
	switch state := sqlstate.Code(harness.SQLState(err)); {
	case err == nil:
	case state == "" || state == sqlstate.QueryCanceled: // The deadline may pass on the gateway first.
		s.close()
		return nil, errors.Join(errNoReply, err)
	case state == sqlstate.SessionExpired:
		s.close()
	}
	return rows, err
}

// choose returns a random transaction. Most read some lists and sets, and then write to one that they need not have read.
func (s *session) choose() (kind, []isolation.Op) {
	read := func() isolation.Op { return s.load.chooseRead(s.random) }
	switch s.random.IntN(8) {
	case 0:
		return onlyReads, []isolation.Op{read(), read(), read()}
	case 1:
		return onlyInserts, []isolation.Op{s.load.chooseWrite(s.random, true), s.load.chooseWrite(s.random, true)}
	}
	return readsAndWrites, []isolation.Op{read(), read(), s.load.chooseWrite(s.random, false)}
}

// step runs one transaction, and records it.
func (s *session) step() {
	if s.connect() != nil {
		time.Sleep(redialPause)
		return
	}
	l := s.load
	kind, ops := s.choose()
	txn := isolation.Transaction{Client: s.id, Began: time.Since(l.began), Outcome: isolation.Aborted}
	err := s.transact(&txn, ops)
	if err != nil {
		if _, err := s.run("ROLLBACK"); err != nil {
			s.close()
		}
	}
	txn.Ended = time.Since(l.began)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.history = append(l.history, txn)
	if err != nil {
		l.failures[failure{kind, harness.SQLState(err)}]++
	} else if kind == readsAndWrites {
		l.commits.Add(1)
	}
}

// transact runs operations and commits them. It gives txn the outcome, each write that was sent, and each read that has succeeded.
func (s *session) transact(txn *isolation.Transaction, ops []isolation.Op) error {
	if _, err := s.run("BEGIN ISOLATION LEVEL " + s.level); err != nil {
		return err
	}
	for _, op := range ops {
		rows, err := s.run(statementOf(op))
		if op.Element == 0 && err == nil {
			op.List = s.parse(rows)
		}
		if op.Element != 0 || err == nil {
			txn.Ops = append(txn.Ops, op)
		}
		if err != nil {
			return err
		}
	}
	_, err := s.run("COMMIT")
	switch {
	case err == nil:
		txn.Outcome = isolation.Committed
	case errors.Is(err, errNoReply), harness.SQLState(err) == string(sqlstate.UnknownTxnOutcome):
		txn.Outcome = isolation.Unknown
	}
	return err
}

// parse is parseElements that leaves its error to Load.History.
func (s *session) parse(rows []string) []int {
	elements, err := parseElements(rows)
	s.load.mu.Lock()
	defer s.load.mu.Unlock()
	s.load.wrong = cmp.Or(s.load.wrong, err)
	return elements
}
