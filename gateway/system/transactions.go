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

// fillTransactions has a row per transaction that is open on this gateway.
func fillTransactions(s *State, r *rows) {
	for _, t := range s.Transactions {
		r.row().set("transaction_id", t.ID).set("user_name", t.User).set("state", t.State).set("started_at", t.Started).set("read_only", t.ReadOnly).
			set("rows_written", t.Written)
	}
}
