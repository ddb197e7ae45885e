package storage

import (
	"encoding/binary"
	"fmt"

	"skein/internal/base/retention"
	"skein/internal/base/wire"
	"skein/sqlstate"
	"skein/storage/internal/command"
)

// Forgotten is the answer to a step whose outcome the tablet may have evicted. See
// [command.Commit.Since].
const Forgotten = command.Forgotten

// outcome is an entry of a tablet's history of finished transactions.
type outcome struct {
	command.Result
	stamp  uint64 // see [command.FinishedTxn.Stamp]
	number uint64 // of its record
}

// resultOf returns the outcome of a transaction, if the tablet knows it.
func (st *tabletState) resultOf(txn string) (command.Result, bool) {
	if record, ok := st.commits[txn]; ok {
		return record.Result, true
	}
	o, ok := st.finished[txn]
	return o.Result, ok
}

// Finished reports whether the outcome of a transaction is known here. It waits for a
// running Apply.
func (t *Tablet) Finished(txn string) bool {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	_, known := t.state.resultOf(txn)
	return known
}

// MayHaveForgotten reports whether a Commit with a Since would now be answered Forgotten. It
// waits for a running Apply.
func (t *Tablet) MayHaveForgotten(txn string, since uint64) bool {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	return t.state.mayHaveForgotten(txn, since)
}

// timesOf returns the Since of a step, and the stamp of an outcome that the step causes.
func timesOf(c command.Command) (since, stamp uint64) {
	switch c := c.(type) {
	case command.Prepare:
		return c.Since, c.Since
	case command.Commit:
		return c.Since, c.Since
	case command.Abort:
		return c.Since, max(c.Since, c.Now)
	case command.Resolve:
		return c.Since, max(c.Since, c.Now)
	}
	return 0, 0
}

// mayHaveForgotten reports whether a transaction may have had an outcome that was evicted.
// A prepared transaction had none, because its Prepare has passed this test. A remembered
// abort proves nothing: a step that came after the eviction may have caused it.
func (st *tabletState) mayHaveForgotten(txn string, since uint64) bool {
	if since == 0 || since > st.forgotten {
		return false
	}
	res, _ := st.resultOf(txn)
	tx := st.txns[txn]
	return res.Outcome != command.Committed && (tx == nil || !tx.prepared)
}

// forgottenResult answers a step for which mayHaveForgotten holds.
func (a *applier) forgottenResult(c command.Command) command.Result {
	txn := command.TxnOf(c)
	if _, prepares := c.(command.Prepare); prepares {
		// A coordinator that still waits for this answer has not committed.
		return abortedResult(txn)
	}
	return command.Result{Outcome: command.Forgotten, Err: sqlstate.New(sqlstate.UnknownTxnOutcome,
		"tablet %d no longer knows the outcome of transaction %s", a.t.id, txn).
		WithDetail("A tablet remembers its last %d transactions.", retention.TabletOutcomes).
		WithHint("Check whether the changes are there before you repeat them.")}
}

// remember appends an outcome to the history, and evicts the oldest one above the bound.
func (a *applier) remember(f command.FinishedTxn) error {
	st := a.st
	if err := a.putOutcome(f, st.counters.finished); err != nil {
		return err
	}
	st.order = append(st.order, f.Txn)
	st.counters.finished++
	if len(st.order) <= retention.TabletOutcomes {
		return nil
	}
	oldest := st.finished[st.order[0]]
	delete(st.finished, st.order[0])
	st.order = st.order[1:]
	a.raiseForgotten(oldest.stamp)
	return a.delete(finishedKey(oldest.number))
}

func (a *applier) putOutcome(f command.FinishedTxn, number uint64) error {
	a.st.finished[f.Txn] = outcome{f.Result, f.Stamp, number}
	return a.set(finishedKey(number), command.EncodeFinished(f))
}

// raiseForgotten notes that outcomes up to a stamp may be missing. flush stores that.
func (a *applier) raiseForgotten(stamp uint64) {
	if stamp > a.st.forgotten {
		a.st.forgotten, a.forgot = stamp, true
	}
}

// adoptOutcomes takes over the history and the commit records of a split or merged tablet.
func (a *applier) adoptOutcomes(c command.Adopt) error {
	a.raiseForgotten(c.Forgotten)
	for _, f := range c.Finished {
		var err error
		switch known, ok := a.st.finished[f.Txn]; {
		case !ok:
			err = a.finishWith(f)
		case f.Stamp != 0 && f.Result.Outcome == command.Committed && known.Outcome == command.Aborted:
			// The other tablet of a merge was asked about a transaction in which it had no part.
			f.Stamp = max(f.Stamp, known.stamp)
			err = a.putOutcome(f, known.number)
		}
		if err != nil {
			return err
		}
	}
	for _, record := range c.Records {
		if err := a.keepRecord(record); err != nil {
			return err
		}
	}
	return nil
}

func (st *tabletState) loadFinished(key, value []byte) error {
	if len(key) != 9 {
		return fmt.Errorf("outcome key of %d bytes", len(key))
	}
	f, err := command.DecodeFinished(value)
	if err != nil {
		return err
	}
	st.finished[f.Txn] = outcome{f.Result, f.Stamp, binary.BigEndian.Uint64(key[1:])}
	st.order = append(st.order, f.Txn)
	return nil
}

func (st *tabletState) loadForgotten(_, value []byte) error {
	r := wire.NewReader(value)
	st.forgotten = r.BigEndian64()
	return r.Done()
}
