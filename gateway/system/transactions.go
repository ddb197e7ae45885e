package system

import "time"

// Transaction is an open transaction.
type Transaction struct {
	ID, User string
	State    string
	Started  time.Time
	ReadOnly bool
	Written  int64
}

// transactionsTable has a row per transaction that is open on this gateway.
var transactionsTable = define("transactions", fillTransactions,
	text("transaction_id"), text("user_name"), text("state"), moment("started_at"), flag("read_only"), number("rows_written"))

func fillTransactions(s *State, r *rows) {
	for _, t := range s.Transactions {
		r.add(t.ID, t.User, t.State, t.Started, t.ReadOnly, t.Written)
	}
}
