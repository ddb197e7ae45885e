package machine

import (
	"encoding/json"
	"slices"

	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/sqlstate"
)

var recordBackupMark = journal.Reserve('m')

func init() { register(remote, markBackup) }

// numberedMark is a mark with the number of its record. Later marks have greater numbers.
type numberedMark struct {
	number uint64
	metastore.BackupMark
}

func markBackup(s *State, r *metastore.MarkBackup) metastore.Answer {
	at := slices.IndexFunc(s.marks, func(m numberedMark) bool { return m.ID == r.From.ID })
	if lost := r.From.Step > 0 && (at < 0 || s.marks[at].Step < r.From.Step); lost {
		return metastore.Reject(sqlstate.New(sqlstate.SerializationFailure, "the cluster was reset or recovered during the backup").
			WithHint("Run the backup again."))
	}
	if at < 0 {
		at = addMark(s, r.From.ID)
	}
	mark := &s.marks[at]
	mark.Step = max(mark.Step, r.From.Step+1)
	s.Write(recordBackupMark, mark.number, mark.BackupMark)

	answer := s.Accepted(nil)
	for _, m := range s.marks {
		if slices.Contains(r.Ask, m.ID) {
			answer.Marks = new(append(answer.FoundMarks(), m.BackupMark))
		}
	}
	return answer
}

// addMark appends a mark, and returns its index.
func addMark(s *State, id string) int {
	added := numberedMark{BackupMark: metastore.BackupMark{ID: id}}
	if len(s.marks) == 0 {
		s.NewVersion() // MetaSnapshot.BackupBegun changes.
	} else {
		added.number = s.marks[len(s.marks)-1].number + 1
	}
	forgetMarks(s, len(s.marks)+1-metastore.MaxBackupMarks)
	s.marks = append(s.marks, added)
	return len(s.marks) - 1
}

// forgetMarks removes the n oldest marks.
func forgetMarks(s *State, n int) {
	for ; n > 0; n-- {
		s.Erase(recordBackupMark, s.marks[0].number)
		s.marks = s.marks[1:]
	}
}

func loadMark(s *State, number uint64, value []byte) error {
	s.marks = append(s.marks, numberedMark{number: number})
	return json.Unmarshal(value, &s.marks[len(s.marks)-1].BackupMark)
}
