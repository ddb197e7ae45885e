package storage

import (
	"skein/sqlstate"
	"skein/storage/internal/command"
)

// Fence is the command that stops the writes of older epochs. See [command.Fence].
type Fence = command.Fence

func (a *applier) fence(c command.Fence) command.Result {
	a.replicated.counters.fence = max(a.replicated.counters.fence, c.Epoch)
	for _, tx := range a.replicated.txns {
		if tx.prepared {
			return command.Result{Outcome: command.Prepared}
		}
	}
	return command.Result{Outcome: command.Committed, Timestamp: a.replicated.counters.lastTS}
}

// abortFenced aborts a transaction whose epoch is below the fence.
func (a *applier) abortFenced(txn string) (command.Result, error) {
	return a.abort(txn, sqlstate.New(sqlstate.SerializationFailure, "the table was altered before the write could commit").
		WithHint("Nothing was stored. Run the statement again."))
}
