package meta

import (
	"slices"

	"skein/internal/base/retention"
	"skein/sqlstate"
)

// CmdResolveTransaction takes a ResolveTransaction and answers a TableReply.
const CmdResolveTransaction = "resolve_transaction"

func init() {
	register(CmdResolveTransaction, remote|format4, (*State).resolveTransaction)
}

// ResolveTransaction asks for the outcome of a transaction, and aborts it if there is none.
type ResolveTransaction struct {
	RequestID string `json:"request_id"`
	Txn       string `json:"txn"`
}

// outcome is the commit timestamp of a transaction, or 0 if it was aborted.
type outcome struct {
	Txn       string `json:"txn"`
	Timestamp uint64 `json:"timestamp"`
}

// decided answers the commit of a transaction that has an outcome already.
func (s *State) decided(r *CommitTransaction) (response, bool) {
	o, known := s.outcomeOf(r.RequestID)
	if known && o.Timestamp == 0 {
		return rejected(sqlstate.New(sqlstate.SerializationFailure, "the transaction was aborted before it could commit").WithHint("Run the transaction again.")), true
	}
	return s.accepted(nil), known
}

// recordCommit stores the outcome that the transaction's tablets may ask for.
func (s *State) recordCommit(r *CommitTransaction) {
	if r.Timestamp != 0 {
		s.recordOutcome(outcome{r.RequestID, r.Timestamp})
	}
}

func (s *State) resolveTransaction(r *ResolveTransaction) response {
	o, known := s.outcomeOf(r.Txn)
	if !known {
		s.recordOutcome(outcome{Txn: r.Txn})
	}
	answer := s.accepted(nil)
	answer.Timestamp = o.Timestamp
	return answer
}

func (s *State) outcomeOf(txn string) (outcome, bool) {
	if at := slices.IndexFunc(s.outcomes, func(o outcome) bool { return o.Txn == txn }); at >= 0 {
		return s.outcomes[at], true
	}
	return outcome{}, false
}

func (s *State) recordOutcome(o outcome) {
	s.write(recordOutcome, s.counters.NextOutcome, o)
	s.counters.NextOutcome++
	if s.outcomes = append(s.outcomes, o); len(s.outcomes) > retention.MetaOutcomes {
		s.erase(recordOutcome, s.counters.NextOutcome-uint64(len(s.outcomes)))
		s.outcomes = s.outcomes[1:]
	}
}
