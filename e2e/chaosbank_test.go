package e2e

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/isolation"
	"skein/internal/cli/client"
)

var chaosBank = isolation.Bank{Accounts: 12, Opening: 1000}

// bankWorkload transfers money between accounts and audits their total. Even accounts are
// in a table with a primary key, and odd ones in a table without. Each transfer also
// inserts a row into a ledger.
type bankWorkload struct {
	prefix string // of the table names
	lastID atomic.Int64

	mu        sync.Mutex
	transfers []isolation.Transfer
	wrong     error // the first anomaly that a client has seen
}

func newBankWorkload(prefix string) txnWorkload { return &bankWorkload{prefix: prefix} }

func (w *bankWorkload) tables() []string {
	return []string{w.prefix + "keyed_accounts", w.prefix + "keyless_accounts", w.ledger()}
}

func (w *bankWorkload) ledger() string { return w.prefix + "ledger" }

func (w *bankWorkload) tableOf(account int) string { return w.tables()[account%2] }

func (w *bankWorkload) create(t *testing.T, c *client.Client) {
	harness.MustCreate(t, c, fmt.Sprintf("CREATE TABLE %s (id BIGINT) WITH (replicas = 3)", w.ledger()))
	for i, key := range []string{"PRIMARY KEY", ""} {
		harness.MustCreate(t, c, fmt.Sprintf("CREATE TABLE %s (id BIGINT %s, balance BIGINT) PARTITION BY RANGE (id) WITH (splits = '%d', replicas = 3)",
			w.tableOf(i), key, chaosBank.Accounts/2))
		harness.MustExec(t, c, fmt.Sprintf("INSERT INTO %s SELECT id, %d FROM generate_series(%d, %d, 2) AS s (id)",
			w.tableOf(i), chaosBank.Opening, i, chaosBank.Accounts-1))
	}
}

func (w *bankWorkload) step(s *txnSession) isolation.Outcome {
	if s.random.IntN(3) == 0 {
		return s.transact("BEGIN READ ONLY", func() error { return w.audit(s) })
	}
	return w.transfer(s)
}

func (w *bankWorkload) transfer(s *txnSession) isolation.Outcome {
	transfer := isolation.Transfer{ID: int(w.lastID.Add(1)), From: s.random.IntN(chaosBank.Accounts), Amount: 1 + s.random.IntN(100)}
	transfer.To = (transfer.From + 1 + s.random.IntN(chaosBank.Accounts-1)) % chaosBank.Accounts
	transfer.Outcome = s.transact("BEGIN", func() error {
		if err := w.add(s, transfer.From, -transfer.Amount); err != nil {
			return err
		}
		if err := w.add(s, transfer.To, transfer.Amount); err != nil {
			return err
		}
		if _, err := s.run(fmt.Sprintf("INSERT INTO %s VALUES (%d)", w.ledger(), transfer.ID)); err != nil || s.random.IntN(10) > 0 {
			return err
		}
		return errRollBack
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	w.transfers = append(w.transfers, transfer)
	return transfer.Outcome
}

// add changes a balance in one of three ways: in SQL, or in the client after a read with
// or without a lock. The last way loses updates unless the store detects the conflict.
func (w *bankWorkload) add(s *txnSession, account, amount int) error {
	table, balance := w.tableOf(account), fmt.Sprintf("balance + (%d)", amount)
	if way := s.random.IntN(3); way < 2 {
		statement := fmt.Sprintf("SELECT id, balance FROM %s WHERE id = %d%s", table, account, []string{"", " FOR UPDATE"}[way])
		rows, err := s.run(statement)
		if err != nil {
			return err
		}
		balances, ok := parseBalances(rows)
		if !ok || len(balances) != 1 || balances[0].Account != account {
			return w.note(garbage(statement, rows))
		}
		balance = fmt.Sprint(balances[0].Amount + amount)
	}
	_, err := s.run(fmt.Sprintf("UPDATE %s SET balance = %s WHERE id = %d", table, balance, account))
	return err
}

// audit reads the two tables of accounts in two statements, and checks the total.
func (w *bankWorkload) audit(s *txnSession) error {
	var all []string
	for i := range 2 {
		rows, err := s.run("SELECT id, balance FROM " + w.tableOf(i))
		if err != nil {
			return err
		}
		all = append(all, rows...)
	}
	balances, ok := parseBalances(all)
	if !ok {
		return w.note(garbage("an audit", all))
	}
	return w.note(chaosBank.CheckTotal(balances))
}

// note keeps the first anomaly for check, and returns its argument.
func (w *bankWorkload) note(anomaly error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wrong = cmp.Or(w.wrong, anomaly)
	return anomaly
}

func parseBalances(rows []string) (_ []isolation.Balance, ok bool) {
	balances := make([]isolation.Balance, len(rows))
	for i, row := range rows {
		if _, err := fmt.Sscanf(row, "%d,%d", &balances[i].Account, &balances[i].Amount); err != nil {
			return nil, false
		}
	}
	return balances, true
}

func (w *bankWorkload) check(ctx context.Context, c *client.Client) error {
	if w.wrong != nil {
		return w.wrong
	}
	// One statement reads one snapshot, even if a transfer of unknown outcome commits now.
	statement := fmt.Sprintf("SELECT id, balance FROM %s UNION ALL SELECT id, balance FROM %s UNION ALL SELECT -1, id FROM %s",
		w.tableOf(0), w.tableOf(1), w.ledger())
	rows, err := harness.Query(ctx, c, statement)
	if err != nil {
		return err
	}
	all, ok := parseBalances(rows)
	if !ok {
		return garbage(statement, rows)
	}
	var ledger []int
	var balances []isolation.Balance
	for _, row := range all {
		if row.Account == -1 {
			ledger = append(ledger, row.Amount)
		} else {
			balances = append(balances, row)
		}
	}
	return chaosBank.CheckLedger(w.transfers, ledger, balances)
}
