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

// outcome is an entry in a tablet's bounded list of finished transactions.
//
// The list makes commands idempotent. A proposer that times out retries, so the log may hold a command twice, and the
// duplicate must return the first result instead of committing again. Eviction follows log order, so all replicas evict
// alike. The greatest evicted stamp is a watermark: a command whose Since is at or below it may be a duplicate, and
// fails instead of running.
type outcome struct {
	command.Result
	stamp  uint64 // see [command.FinishedTxn.Stamp]
	number uint64 // in the key of its record
}

// resultOf returns the outcome of a transaction, if the tablet knows it.
func (rs *replicatedState) resultOf(txn string) (command.Result, bool) {
	if record, ok := rs.commits[txn]; ok {
		return record.Result, true
	}
	o, ok := rs.finished[txn]
	return o.Result, ok
}

// Finished reports whether the outcome of a transaction is known here. It waits for a
// running Apply.
func (t *Tablet) Finished(txn string) bool {
	_, known := t.Outcome(txn)
	return known
}

// Outcome returns the result of a transaction that has finished here, unless it has been evicted. It waits for a
// running Apply.
func (t *Tablet) Outcome(txn string) (Result, bool) {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	return t.state.replicated.resultOf(txn)
}

// MayHaveForgotten reports whether a Commit with a Since would now be answered Forgotten. It
// waits for a running Apply.
func (t *Tablet) MayHaveForgotten(txn string, since uint64) bool {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	return t.state.replicated.mayHaveForgotten(txn, since)
}

// EvictedStamp returns the timestamp that the Since of a new step must exceed. It waits for a running Apply.
func (t *Tablet) EvictedStamp() uint64 {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	return t.state.replicated.evictedStamp
}

// timesOf returns a command's Since, and the stamp to store with an outcome that the command records.
func timesOf(c command.Command) (since, stamp uint64) {
	switch c := c.(type) {
	case command.Prepare:
		return c.Since, c.Since
	case command.InlinePrepare:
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

// mayHaveForgotten reports whether a transaction's outcome may have been evicted. A prepared transaction is safe,
// because its Prepare passed this test. A recorded abort proves nothing, because a command that arrived after the
// eviction may have caused it.
func (rs *replicatedState) mayHaveForgotten(txn string, since uint64) bool {
	if since == 0 || since > rs.evictedStamp {
		return false
	}
	res, _ := rs.resultOf(txn)
	tx := rs.txns[txn]
	return res.Outcome != command.Committed && (tx == nil || !tx.prepared)
}

// forgottenResult returns the result of a command for which mayHaveForgotten is true.
func (a *applier) forgottenResult(c command.Command) command.Result {
	txn := command.TxnOf(c)
	switch c.(type) {
	case command.Prepare, command.InlinePrepare:
		// A coordinator that still waits for this answer has not committed.
		return abortedResult(txn)
	}
	return command.Result{Outcome: command.Forgotten, Err: sqlstate.New(sqlstate.UnknownTxnOutcome,
		"tablet %d no longer knows the outcome of transaction %s", a.t.id, txn).
		WithDetail("A tablet remembers its last %d transactions.", retention.TabletOutcomes).
		WithHint("Check whether the changes are there before you repeat them.")}
}

// recordOutcome appends an outcome to the list, and evicts the oldest if the list is full.
func (a *applier) recordOutcome(f command.FinishedTxn) error {
	if err := a.putOutcome(f, a.replicated.counters.finished); err != nil {
		return err
	}
	a.replicated.order = append(a.replicated.order, f.Txn)
	a.replicated.counters.finished++
	if len(a.replicated.order) <= retention.TabletOutcomes {
		return nil
	}
	oldest := a.replicated.finished[a.replicated.order[0]]
	delete(a.replicated.finished, a.replicated.order[0])
	a.replicated.order = a.replicated.order[1:]
	a.raiseEvictedStamp(oldest.stamp)
	return a.delete(finishedKey(oldest.number))
}

func (a *applier) putOutcome(f command.FinishedTxn, number uint64) error {
	a.replicated.finished[f.Txn] = outcome{f.Result, f.Stamp, number}
	return a.set(finishedKey(number), command.EncodeFinished(f))
}

// raiseEvictedStamp records that outcomes up to a stamp may be missing. flush stores the watermark.
func (a *applier) raiseEvictedStamp(stamp uint64) {
	if stamp > a.replicated.evictedStamp {
		a.replicated.evictedStamp, a.evictedRaised = stamp, true
	}
}

// adoptOutcomes copies the outcomes and commit records from the source of a split or merge.
func (a *applier) adoptOutcomes(c command.Adopt) error {
	a.raiseEvictedStamp(c.Forgotten)
	for _, f := range c.Finished {
		var err error
		switch known, ok := a.replicated.finished[f.Txn]; {
		case !ok:
			err = a.finishWith(f)
		case f.Stamp != 0 && f.Result.Outcome == command.Committed && known.Outcome == command.Aborted:
			// The commit wins: the merge's other source recorded an abort for a transaction that it took no part in.
			f.Stamp = max(f.Stamp, known.stamp)
			err = a.putOutcome(f, known.number)
		}
		if err != nil {
			return err
		}
	}
	for _, record := range c.Records {
		if err := a.saveCommitRecord(record); err != nil {
			return err
		}
	}
	return nil
}

func (rs *replicatedState) loadFinished(key, value []byte) error {
	if len(key) != 9 {
		return fmt.Errorf("outcome key of %d bytes", len(key))
	}
	f, err := command.DecodeFinished(value)
	if err != nil {
		return err
	}
	rs.finished[f.Txn] = outcome{f.Result, f.Stamp, binary.BigEndian.Uint64(key[1:])}
	rs.order = append(rs.order, f.Txn)
	return nil
}

func (rs *replicatedState) loadEvictedStamp(_, value []byte) error {
	r := wire.NewReader(value)
	rs.evictedStamp = r.BigEndian64()
	return r.Done()
}
