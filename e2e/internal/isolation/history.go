package isolation

import (
	"fmt"
	"strings"
	"time"
)

// Outcome is what a client knows about the end of its transaction.
type Outcome string

// The outcomes. A transaction of unknown outcome may commit at any later time, or never.
const (
	Committed Outcome = "committed"
	Aborted   Outcome = "aborted"
	Unknown   Outcome = "unknown"
)

// Op is a read of a list or an append to it.
type Op struct {
	// Key is not negative.
	Key int
	// Set says that Key names the rows that meet a condition instead. An append inserts a row, and a read has no order.
	Set bool
	// Element is the appended value, positive and unique in the history. It is 0 in a read.
	Element int
	// Undone marks an append that failed or was rolled back to a savepoint.
	Undone bool
	// List is the result of a read.
	List []int
}

func (op Op) String() string {
	switch {
	case op.Set && op.Element == 0:
		return fmt.Sprintf("scan %d: %v", op.Key, op.List)
	case op.Set && !op.Undone:
		return fmt.Sprintf("insert %d: %d", op.Key, op.Element)
	case op.Element == 0:
		return fmt.Sprintf("read %d: %v", op.Key, op.List)
	case op.Undone:
		return fmt.Sprintf("append %d: %d (undone)", op.Key, op.Element)
	}
	return fmt.Sprintf("append %d: %d", op.Key, op.Element)
}

// Transaction is one transaction on lists, as its client saw it.
type Transaction struct {
	Client int
	// Began precedes the first request and Ended follows the last reply, on one clock for all clients.
	Began, Ended time.Duration
	Outcome      Outcome
	Ops          []Op
}

func (t Transaction) String() string {
	ops := make([]string, len(t.Ops))
	for i, op := range t.Ops {
		ops[i] = op.String()
	}
	return fmt.Sprintf("client %d, %v to %v, %s {%s}", t.Client,
		t.Began.Round(time.Microsecond), t.Ended.Round(time.Microsecond), t.Outcome, strings.Join(ops, "; "))
}

// Kind classifies an anomaly.
type Kind string

// The kinds of anomalies.
const (
	GarbageRead        Kind = "read of a value that nobody wrote"
	DuplicateWrite     Kind = "duplicate write"
	AbortedRead        Kind = "aborted read"
	IntermediateRead   Kind = "intermediate read"
	InternalRead       Kind = "read that contradicts its own transaction"
	IncompatibleOrder  Kind = "incompatible orders of writes"
	DependencyCycle    Kind = "dependency cycle"
	RealTimeCycle      Kind = "stale read or lost write"
	SerializationCycle Kind = "write skew or phantom"
	WrongBalance       Kind = "wrong balance"
	LostTransfer       Kind = "lost transfer"
)

// Anomaly is the error for a history that a correct store cannot produce.
type Anomaly struct {
	Kind     Kind
	Evidence string
}

func (a *Anomaly) Error() string { return string(a.Kind) + ": " + a.Evidence }

func anomaly(kind Kind, format string, args ...any) error {
	return &Anomaly{kind, fmt.Sprintf(format, args...)}
}
