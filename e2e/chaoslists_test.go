package e2e

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/isolation"
	"skein/internal/cli/client"
)

const (
	// openLists is the number of lists in use at a time. Few lists make transactions conflict.
	openLists = 10
	// replicatedLists is how many of those have three replicas. The others have one.
	replicatedLists = 8
	// listAppends is the number of attempted appends after which a new list replaces a list.
	listAppends = 32
)

// listWorkload reads lists of numbers and appends to them. A list is a row. The lists
// are spread over two tables, and over the two first tablets of each.
type listWorkload struct {
	prefix string // of the table names
	began  time.Time

	mu       sync.Mutex
	open     [openLists]struct{ key, appends int }
	keys     int // above all that were used
	elements int // used so far
	history  []isolation.Transaction
	wrong    error // the first malformed result
}

func newListWorkload(prefix string) txnWorkload {
	w := &listWorkload{prefix: prefix, began: time.Now(), keys: openLists}
	for i := range w.open {
		w.open[i].key = i
	}
	return w
}

func (w *listWorkload) tables() []string { return []string{w.prefix + "lists3", w.prefix + "lists1"} }

func (w *listWorkload) create(t *testing.T, c *client.Client) {
	for i, replicas := range []int{3, 1} {
		harness.MustCreate(t, c, fmt.Sprintf("CREATE TABLE %s (k BIGINT PRIMARY KEY, v TEXT) PARTITION BY RANGE (k) WITH (splits = '%d', replicas = %d)",
			w.tables()[i], chaosKeys, replicas))
	}
}

// place returns the table and the primary key of a list.
func (w *listWorkload) place(key int) (table string, k int) {
	return w.tables()[key%openLists/replicatedLists], chaosKey(key, key%2)
}

// choose returns a read or an append on a list in use. Only the first client uses the lists
// with one replica. The others go on working while the worker of those is away.
func (w *listWorkload) choose(s *txnSession, appends bool) isolation.Op {
	w.mu.Lock()
	defer w.mu.Unlock()
	choices := replicatedLists
	if s.id == 0 {
		choices = openLists
	}
	list := &w.open[s.random.IntN(choices)]
	if list.appends == listAppends {
		list.key, list.appends = list.key+openLists, 0
		w.keys = max(w.keys, list.key+1)
	}
	if !appends {
		return isolation.Op{Key: list.key}
	}
	list.appends++
	w.elements++
	return isolation.Op{Key: list.key, Element: w.elements}
}

func (w *listWorkload) step(s *txnSession) isolation.Outcome {
	txn := isolation.Transaction{Client: s.id, Began: time.Since(w.began)}
	switch kind := s.random.IntN(10); kind {
	case 0:
		txn.Outcome = outcomeOf(w.do(s, &txn, w.choose(s, s.random.IntN(2) == 0)))
	case 1, 2:
		txn.Outcome = s.transact("BEGIN READ ONLY", func() error {
			for range 4 {
				if err := w.do(s, &txn, w.choose(s, false)); err != nil {
					return err
				}
			}
			return nil
		})
	default:
		txn.Outcome = s.transact("BEGIN", func() error {
			if err := w.readAndAppend(s, &txn); err != nil || kind != 3 {
				return err
			}
			return errRollBack
		})
	}
	txn.Ended = time.Since(w.began)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.history = append(w.history, txn)
	return txn.Outcome
}

// readAndAppend runs two to five operations. It rolls some appends back to a savepoint,
// and goes on after a statement that fails alone.
func (w *listWorkload) readAndAppend(s *txnSession, txn *isolation.Transaction) error {
	for range 2 + s.random.IntN(4) {
		op := w.choose(s, s.random.IntN(2) == 0)
		if op.Undone = op.Element != 0 && s.random.IntN(8) == 0; op.Undone {
			if _, err := s.run("SAVEPOINT s"); err != nil {
				return err
			}
		}
		if err := w.do(s, txn, op); err != nil {
			if !s.survives(err) {
				return err
			}
			if op.Element != 0 {
				txn.Ops[len(txn.Ops)-1].Undone = true
			}
		}
		if op.Undone {
			if _, err := s.run("ROLLBACK TO s"); err != nil {
				return err
			}
		}
	}
	return nil
}

// do runs an operation. It records every append, and every read that succeeds.
func (w *listWorkload) do(s *txnSession, txn *isolation.Transaction, op isolation.Op) error {
	table, k := w.place(op.Key)
	if op.Element != 0 {
		txn.Ops = append(txn.Ops, op)
		_, err := s.run(fmt.Sprintf("INSERT INTO %s AS l VALUES (%d, '%d') ON CONFLICT (k) DO UPDATE SET v = l.v || ' ' || excluded.v", table, k, op.Element))
		return err
	}
	statement := fmt.Sprintf("SELECT k, v FROM %s WHERE k = %d", table, k)
	rows, err := s.run(statement)
	if err != nil {
		return err
	}
	lists, ok := parseLists(rows)
	if op.List = lists[k]; !ok || len(rows) > 1 || len(rows) == 1 && op.List == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.wrong = cmp.Or(w.wrong, garbage(statement, rows))
	}
	txn.Ops = append(txn.Ops, op)
	return nil
}

// parseLists returns lists by primary key. It fails on a malformed row or a repeated key.
func parseLists(rows []string) (_ map[int][]int, ok bool) {
	lists := map[int][]int{}
	for _, row := range rows {
		var numbers []int
		for field := range strings.FieldsSeq(strings.Replace(row, ",", " ", 1)) {
			n, err := strconv.Atoi(field)
			if err != nil {
				return nil, false
			}
			numbers = append(numbers, n)
		}
		if len(numbers) < 2 || lists[numbers[0]] != nil {
			return nil, false
		}
		lists[numbers[0]] = numbers[1:]
	}
	return lists, true
}

func (w *listWorkload) check(ctx context.Context, c *client.Client) error {
	if w.wrong != nil {
		return w.wrong
	}
	last := isolation.Transaction{Client: -1, Began: time.Since(w.began), Outcome: isolation.Committed}
	statement := "SELECT k, v FROM " + strings.Join(w.tables(), " UNION ALL SELECT k, v FROM ")
	rows, err := harness.Query(ctx, c, statement)
	if err != nil {
		return err
	}
	last.Ended = time.Since(w.began)
	lists, ok := parseLists(rows)
	history := slices.Clone(w.history)
	for key := range w.keys { // one transaction for each list keeps a report short
		_, k := w.place(key)
		last.Ops = []isolation.Op{{Key: key, List: lists[k]}}
		history = append(history, last)
		delete(lists, k)
	}
	if !ok || len(lists) > 0 {
		return garbage(statement, rows)
	}
	return isolation.CheckLists(history)
}
