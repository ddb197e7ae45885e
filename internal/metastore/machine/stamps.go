package machine

import (
	"encoding/json"

	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/definitions"
	"skein/internal/metastore/journal"
)

var recordStamp = journal.Reserve('X')

func init() {
	register(remote|periodic, func(s *State, _ *metastore.NumberTransaction) metastore.Answer {
		answer := s.Accepted(nil)
		answer.Number = nextNumber(s)
		return answer
	})
}

// nextNumber takes a transaction number.
func nextNumber(s *State) uint64 {
	s.Counters.LastTransaction++
	for uint32(s.Counters.LastTransaction) < metastore.FirstNormalXID {
		s.Counters.LastTransaction++
	}
	s.Write(recordCounters, 0, s.Counters)
	return s.Counters.LastTransaction
}

// stampChanges gives one new number to the definitions that a command has written. It goes by the journal, so no command
// needs to report its changes.
func stampChanges(s *State) {
	if !s.nodes.Version().Open(compat.TransactionNumbers) {
		return
	}
	var number uint64
	for _, t := range s.Touched() {
		id, isDefinition := definitions.StampOf(t)
		if !isDefinition {
			continue
		}
		if number == 0 {
			number = nextNumber(s)
			putStamp(s, metastore.Stamp{ID: metastore.LatestStamp, Number: number})
		}
		if t.Erased && id != metastore.SharedStamp {
			s.stamps.Delete(id)
			s.Erase(recordStamp, id)
		} else {
			putStamp(s, metastore.Stamp{ID: id, Number: number})
		}
	}
}

func putStamp(s *State, stamp metastore.Stamp) {
	if s.stamps.Get(stamp.ID) != stamp {
		s.stamps.Put(stamp.ID, stamp)
		s.Write(recordStamp, stamp.ID, stamp)
	}
}

func loadStamp(s *State, value []byte) error {
	var stamp metastore.Stamp
	err := json.Unmarshal(value, &stamp)
	s.stamps.Put(stamp.ID, stamp)
	return err
}
