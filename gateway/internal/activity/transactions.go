package activity

import (
	"sync/atomic"
	"time"

	"skein/sqlstate"
)

// Transactions counts the transactions that a gateway's clients have ended. It is safe for concurrent use.
type Transactions struct {
	since              time.Time
	commits, rollbacks atomic.Int64
}

// Totals are the counts of Transactions.
type Totals struct {
	Since              time.Time
	Commits, Rollbacks int64
}

// NewTransactions returns counts that begin now.
func NewTransactions(now time.Time) *Transactions { return &Transactions{since: now} }

// AddCommit counts a transaction whose commit has returned err. One whose outcome is unknown is not counted.
func (t *Transactions) AddCommit(err error) {
	if err == nil {
		t.commits.Add(1)
	} else if sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome {
		t.AddRollback()
	}
}

// AddRollback counts a transaction that was rolled back.
func (t *Transactions) AddRollback() { t.rollbacks.Add(1) }

// Totals returns the present counts.
func (t *Transactions) Totals() Totals {
	return Totals{Since: t.since, Commits: t.commits.Load(), Rollbacks: t.rollbacks.Load()}
}
