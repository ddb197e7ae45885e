package machine

import (
	"encoding/json"

	"skein/internal/base/retention"
	"skein/sqlstate"
)

// answerRecord is the recorded answer to a request.
type answerRecord struct {
	RequestID string          `json:"request_id"`
	Answer    json.RawMessage `json:"answer"`
	// Version is the metadata version after a dated request, and 0 for other requests.
	Version uint64 `json:"version,omitempty"`
}

func errAnswerForgotten(id string) *sqlstate.Error {
	return sqlstate.New(sqlstate.UnknownTxnOutcome, "the meta group no longer knows whether it has run request %s", id).
		WithDetail("It remembers its last %d requests.", retention.MetaAnswers).
		WithHint("Check whether the change is there before you repeat the statement.")
}

// saveAnswer records an answer, and evicts the oldest if the list is full.
func (s *State) saveAnswer(a answerRecord) {
	seq := s.Counters.NextAnswer
	s.Counters.NextAnswer++
	s.answers[a.RequestID] = a
	s.order = append(s.order, a.RequestID)
	if len(s.order) > retention.MetaAnswers {
		oldest := seq - uint64(len(s.order)) + 1
		s.Counters.ForgottenAnswer = max(s.Counters.ForgottenAnswer, s.answers[s.order[0]].Version)
		delete(s.answers, s.order[0])
		s.order = s.order[1:]
		s.Erase(recordAnswer, oldest)
	}
	s.Write(recordAnswer, seq, a)
	s.Write(recordCounters, 0, s.Counters)
}
