package storage

import (
	"maps"
	"slices"
	"strings"

	"skein/storage/internal/command"
)

// CommitRecord is a commit that a participant may still ask for. See [command.CommitRecord].
type CommitRecord = command.CommitRecord

// Release is the command that deletes commit records. See [command.Release].
type Release = command.Release

// MaxRelease bounds the transactions of one Release.
const MaxRelease = command.MaxRelease

// CommitRecords lists the commit records that wait for their release, ordered by id. It
// waits for a running Apply. Do not modify their participants.
func (t *Tablet) CommitRecords() []CommitRecord {
	t.applyMu.Lock()
	records := slices.Collect(maps.Values(t.state.replicated.commits))
	t.applyMu.Unlock()
	slices.SortFunc(records, func(a, b CommitRecord) int { return strings.Compare(a.Txn, b.Txn) })
	return records
}

// CommitRecordCount returns the number of commit records, without waiting for Apply.
func (t *Tablet) CommitRecordCount() int { return t.views.current().commits }

// commitPrepared commits a prepared transaction. On the primary it also stores a commit record, in the same batch. The
// record is exempt from eviction until a Release, so a participant that resolves the transaction late cannot be told
// that it aborted.
func (a *applier) commitPrepared(tx *transaction, c command.Commit) (command.Result, error) {
	res, err := a.commitAt(tx, c.Timestamp)
	if err != nil || len(c.Participants) == 0 {
		return res, err
	}
	return res, a.saveCommitRecord(CommitRecord{Txn: c.Txn, Result: res, Participants: c.Participants})
}

func (a *applier) saveCommitRecord(record CommitRecord) error {
	a.replicated.commits[record.Txn] = record
	return a.set(commitRecordKey(record.Txn), record.Encode())
}

func (a *applier) release(c command.Release) (command.Result, error) {
	for _, txn := range c.Txns {
		if _, kept := a.replicated.commits[txn]; !kept {
			continue
		}
		delete(a.replicated.commits, txn)
		if err := a.delete(commitRecordKey(txn)); err != nil {
			return command.Result{}, err
		}
	}
	return command.Result{}, nil
}

func (rs *replicatedState) loadCommitRecord(_, value []byte) error {
	record, err := command.DecodeCommitRecord(value)
	if err == nil {
		rs.commits[record.Txn] = record
	}
	return err
}
