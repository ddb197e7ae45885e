package machine

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"skein/internal/base/retention"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/sqlstate"
)

func init() {
	register(remote, (*State).resolveTransaction)
	register(remote|periodic, (*State).releaseCommits)
}

// storedCommit is the stored form of a CommitRecord.
type storedCommit struct {
	metastore.CommitRecord
	Number uint64 `json:"number"` // of its record
}

// outcome is an entry in the bounded list of finished transactions.
type outcome struct {
	Txn       string `json:"txn"`
	Timestamp uint64 `json:"timestamp"` // of the commit, or 0 if it was aborted
	// Stamp is not below the Since of any commit that must not run again.
	Stamp uint64 `json:"stamp,omitempty"`
}

// priorOutcome returns the answer to the commit of a transaction that already has an outcome, or whose outcome may have
// been evicted.
func (s *State) priorOutcome(r *metastore.CommitTransaction) (metastore.Answer, bool) {
	o, known := s.outcomeOf(r.RequestID)
	switch {
	case o.Timestamp != 0:
		answer := s.Accepted(nil)
		answer.Timestamp = o.Timestamp
		return answer, true
	case r.Since != 0 && r.Since <= s.Counters.ForgottenOutcome: // A recorded abort proves nothing, because it may follow an evicted commit.
		return metastore.Reject(sqlstate.New(sqlstate.UnknownTxnOutcome, "the meta group no longer knows the outcome of transaction %s", r.RequestID).
			WithHint("Check whether the changes are there before you repeat them.")), true
	case known:
		return metastore.Reject(sqlstate.New(sqlstate.SerializationFailure, "the transaction was aborted before it could commit").WithHint("Run the transaction again.")), true
	}
	return metastore.Answer{}, false
}

// recordCommit stores the outcome that the transaction's tablets may ask for.
func (s *State) recordCommit(r *metastore.CommitTransaction) {
	if r.Timestamp != 0 {
		s.recordOutcome(outcome{r.RequestID, r.Timestamp, r.Since})
		s.saveCommit(metastore.CommitRecord{Txn: r.RequestID, Timestamp: r.Timestamp, Participants: r.Participants})
	}
}

func (s *State) saveCommit(record metastore.CommitRecord) {
	if _, kept := s.commits[record.Txn]; kept || len(record.Participants) == 0 {
		return
	}
	s.Counters.NextCommit++
	s.commits[record.Txn] = storedCommit{record, s.Counters.NextCommit}
	s.Write(recordCommit, s.Counters.NextCommit, s.commits[record.Txn])
	s.Write(recordCounters, 0, s.Counters)
	s.Mark(journal.StatusChanged)
}

func (s *State) releaseCommits(r *metastore.ReleaseCommits) metastore.Answer {
	for _, txn := range r.Txns {
		if kept, ok := s.commits[txn]; ok {
			delete(s.commits, txn)
			s.Erase(recordCommit, kept.Number)
		}
	}
	return s.Accepted(nil)
}

func (s *State) commitList() (list []metastore.CommitRecord) {
	for kept := range maps.Values(s.commits) {
		list = append(list, kept.CommitRecord)
	}
	slices.SortFunc(list, func(a, b metastore.CommitRecord) int { return cmp.Compare(a.Txn, b.Txn) })
	return list
}

// resolveTransaction returns a transaction's outcome. If there is none it records an abort, so that a delayed commit
// cannot succeed after a participant has rolled back.
func (s *State) resolveTransaction(r *metastore.ResolveTransaction) metastore.Answer {
	o, known := s.outcomeOf(r.Txn)
	if !known {
		s.recordOutcome(outcome{Txn: r.Txn, Stamp: r.Now})
	}
	answer := s.Accepted(nil)
	answer.Timestamp = o.Timestamp
	return answer
}

func (s *State) outcomeOf(txn string) (outcome, bool) {
	if kept, ok := s.commits[txn]; ok {
		return outcome{Txn: txn, Timestamp: kept.Timestamp}, true
	}
	if at := slices.IndexFunc(s.outcomes, func(o outcome) bool { return o.Txn == txn }); at >= 0 {
		return s.outcomes[at], true
	}
	return outcome{}, false
}

// Commits yields the transactions that the meta group remembers to have committed, with their timestamps.
func Commits(s *State) iter.Seq2[string, uint64] {
	return func(yield func(string, uint64) bool) {
		for _, o := range s.outcomes {
			if o.Timestamp != 0 && !yield(o.Txn, o.Timestamp) {
				return
			}
		}
	}
}

func (s *State) recordOutcome(o outcome) {
	assertUndecided(s, o)
	s.Write(recordOutcome, s.Counters.NextOutcome, o)
	s.Counters.NextOutcome++
	s.outcomes = append(s.outcomes, o)
	if len(s.outcomes) > retention.MetaOutcomes {
		s.Erase(recordOutcome, s.Counters.NextOutcome-uint64(len(s.outcomes)))
		s.Counters.ForgottenOutcome = max(s.Counters.ForgottenOutcome, s.outcomes[0].Stamp)
		s.outcomes = s.outcomes[1:]
	}
}
