package txn

import "skein/sqlstate"

// A routine runs many statements within savepoints of its own, and some of them with another role's settings. A statement that
// a Flight client sent meanwhile could be rolled back with such a savepoint, or change the routine's search path. So the
// routine has the transaction to itself.

// EnterRoutine reserves the transaction for a routine until leave is called. The transaction is not idle meanwhile.
func (t *Transaction) EnterRoutine() (leave func(), err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.runningForRoutine > 0 || t.running > 1 { // One may be the statement that has the routine.
		return nil, errShared()
	}
	t.running++
	t.runningForRoutine = t.running
	return func() { t.mu.do(func() { t.running, t.runningForRoutine = t.running-1, 0 }) }, nil
}

// CheckNoRoutine fails while a routine has the transaction.
func (t *Transaction) CheckNoRoutine() (err error) {
	t.mu.do(func() {
		if t.runningForRoutine > 0 {
			err = errShared()
		}
	})
	return err
}

func errShared() error {
	return sqlstate.New(sqlstate.ObjectInUse, "a routine cannot run beside another statement of its transaction").
		WithHint("Wait for one of them to end, and read its result.")
}
