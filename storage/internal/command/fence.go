package command

// Fence aborts every later Prepare, and every later Commit of an unprepared
// transaction, whose Epoch is lower than its own. A fence is never lowered.
//
// The answer has the outcome Prepared while a transaction is prepared on the tablet.
// Otherwise it has the outcome Committed and the timestamp of the last commit.
type Fence struct{ Epoch uint64 }

func (Fence) kind() commandKind { return kindFence }

func (Fence) txn() string { return "" }

func (Fence) append(dst []byte) []byte { return dst }

// epochOf returns the write epoch of a command, or 0 if it has none.
func epochOf(c Command) uint64 {
	switch c := c.(type) {
	case Fence:
		return c.Epoch
	case Prepare:
		return c.Epoch
	case InlinePrepare:
		return c.Epoch
	case Commit:
		return c.Epoch
	}
	return 0
}
