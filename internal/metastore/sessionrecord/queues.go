package sessionrecord

import (
	"cmp"
	"container/list"
	"strings"
)

// UserSeparator ends the first part of a record's key, which stands for the user.
const UserSeparator = "."

// userQueues orders each user's records by version. The zero value is empty.
type userQueues struct {
	byUser map[string]*list.List
	total  int
}

func userOf(r Record) string { return r.Key[:max(strings.Index(r.Key, UserSeparator), 0)] }

func (q *userQueues) push(r Record) *list.Element {
	if q.byUser == nil {
		q.byUser = map[string]*list.List{}
	}
	user := userOf(r)
	if q.byUser[user] == nil {
		q.byUser[user] = list.New()
	}
	q.total++
	return q.byUser[user].PushBack(r)
}

func (q *userQueues) remove(e *list.Element) {
	user := userOf(e.Value.(Record))
	q.total--
	q.byUser[user].Remove(e)
	if q.byUser[user].Len() == 0 {
		delete(q.byUser, user)
	}
}

// victim returns the oldest record of the user with the most, so that one user's many clients end no other user's sessions.
// Versions are unique, so the map's order does not matter.
func (q *userQueues) victim() (victim Record) {
	most := 0
	for _, records := range q.byUser {
		oldest := records.Front().Value.(Record)
		if cmp.Or(cmp.Compare(records.Len(), most), cmp.Compare(victim.Version, oldest.Version)) > 0 {
			victim, most = oldest, records.Len()
		}
	}
	return victim
}
