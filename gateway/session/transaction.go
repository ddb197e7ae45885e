package session

// Transaction is the open transaction of a session.
type Transaction interface {
	// Ended reports whether it was committed or rolled back.
	Ended() bool
	// Abandon rolls it back in the background.
	Abandon()
}

// Transaction returns the transaction that the session's statements run in, or nil.
func (s *Session) Transaction() Transaction {
	if t := s.transaction.Load(); t != nil && !(*t).Ended() {
		return *t
	}
	return nil
}

// SetTransaction makes the session's statements run in a transaction until that ends. The end
// of the session rolls it back.
func (s *Session) SetTransaction(t Transaction) {
	if s.transaction.Store(&t); s.Closed() {
		t.Abandon()
	}
}
