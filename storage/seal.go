package storage

import (
	"fmt"
	"math"

	"skein/catalog"
	"skein/sqlstate"
	"skein/storage/internal/command"
)

// beginSeq is the sequence number of the empty delete list that records a Begin.
const beginSeq = math.MaxUint32 - 1

// sealCounters are the replicated state of Seal commands.
//
// Sealing is the cutover of a split or merge. A sealed tablet rejects new transactions and reads above the seal, and
// its open transactions may still finish. Once they have, its rows are final, and a last round of Copy completes the
// targets. The seal is not below any commit or leased read, and the targets commit only above it. Otherwise a target
// could commit into a snapshot that this tablet has already served.
type sealCounters struct {
	sealJob, sealNumber uint64 // of the last Seal
	sealed              uint64 // its timestamp, 0 while the tablet is open
}

// SealedError reports a read above the seal of a tablet that is being split or merged.
type SealedError struct {
	Tablet catalog.TabletID
	Sealed uint64 // readers up to this timestamp are served
}

// Error names the tablet.
func (e *SealedError) Error() string {
	return fmt.Sprintf("tablet %d is sealed at %d for a split or merge", e.Tablet, e.Sealed)
}

// SealState is whether a tablet is sealed.
type SealState struct {
	Sealed      bool
	Job, Number uint64 // of the last Seal, 0 for none
	Timestamp   uint64
	// Unfinished is the number of staged or prepared transactions.
	Unfinished int
}

// Seal returns whether the tablet is sealed.
func (t *Tablet) Seal() SealState {
	v := t.views.current()
	return SealState{
		Sealed: v.seal.sealed != 0, Job: v.seal.sealJob, Number: v.seal.sealNumber, Timestamp: v.seal.sealed, Unfinished: v.unfinished,
	}
}

func (a *applier) begin(c command.Begin) (command.Result, error) {
	tx := a.replicated.transaction(c.Txn)
	if tx.prepared || tx.deletes[beginSeq] != nil {
		return command.Result{Outcome: tx.outcome()}, nil
	}
	return command.Result{Outcome: command.Staged}, a.saveDelete(tx, beginSeq, &stagedDelete{index: a.index})
}

func (a *applier) seal(c command.Seal) command.Result {
	s := &a.replicated.counters.sealCounters
	if c.Job < s.sealJob || (c.Job == s.sealJob && c.Number < s.sealNumber) {
		return command.Result{Outcome: command.Sealed, Err: sqlstate.New(sqlstate.SerializationFailure,
			"tablet %d was sealed or opened by job %d, step %d, after job %d, step %d", a.t.id, s.sealJob, s.sealNumber, c.Job, c.Number)}
	}
	s.sealJob, s.sealNumber = c.Job, c.Number
	switch {
	case c.Release:
		s.sealed = 0
	case s.sealed == 0:
		h := &a.replicated.counters.holdCounters
		s.sealed = max(c.Timestamp, c.After, h.closed, h.until, a.replicated.counters.lastTS)
		// The read lease ends at or below the seal, so closing all of its range is safe.
		h.closed = max(h.closed, h.until)
	}
	return command.Result{Outcome: command.Sealed, Timestamp: s.sealed, Rows: uint64(len(a.replicated.txns))}
}

// rejectIfSealed rejects a command that would start a transaction on a sealed tablet.
func (a *applier) rejectIfSealed(c command.Command) (command.Result, bool) {
	id := command.TxnOf(c)
	if a.replicated.counters.sealed == 0 || id == "" || a.replicated.txns[id] != nil {
		return command.Result{}, false
	}
	return command.Result{Outcome: command.Sealed, Err: sqlstate.New(sqlstate.SerializationFailure,
		"tablet %d is sealed, because a split or merge is moving its rows to other tablets", a.t.id).WithHint("Run the transaction again.")}, true
}
