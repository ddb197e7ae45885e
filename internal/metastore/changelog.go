package metastore

import (
	"cmp"
	"slices"

	"skein/internal/base/retention"
)

// changeLog says what has changed since each of a replica's recent versions. It is immutable, and no part of the
// replicated state.
type changeLog struct {
	past    []*loggedVersion // oldest first
	weight  int              // of past
	present *loggedVersion
}

// loggedVersion has the changes from the first snapshot of a version to the first of the next. These include the
// changes that make no version, such as the positions of sequences, of which a reader may have seen any part.
type loggedVersion struct {
	version, timestamp uint64
	changes            ChangeSet
}

// weight measures the memory of an entry in keys.
func (v *loggedVersion) weight() int {
	keys := 3 * len(keyedFields)
	for _, f := range keyedFields {
		keys += f.count(&v.changes)
	}
	return keys
}

// Succeed makes a snapshot that is not shared yet the successor of another: it indexes it, and logs the difference.
// previous is nil for a state that was just loaded, and must get no second successor. A replica must call Succeed
// directly after each command that raises the version, because a reader may have got that version from another replica.
func Succeed(s, previous *MetaSnapshot) {
	Index(s, previous)
	first := &loggedVersion{version: s.Version, timestamp: s.Timestamp}
	if previous == nil || previous.log.present == nil {
		// These may have changed since the version began.
		first.changes = ChangeSet{Sequences: changedKeys(sequenceList.Order, nil, s.Sequences), Users: changedKeys(userList, nil, s.Users)}
		s.log = changeLog{present: first}
		return
	}
	log := previous.log
	log.present = new(*log.present)
	for _, f := range keyedFields {
		f.compare(&log.present.changes, previous, s)
	}
	if s.Version != previous.Version {
		log = changeLog{append(log.past, log.present), log.weight + log.present.weight(), first}
	}
	for log.weight > retention.CatalogChanges {
		log.past, log.weight = log.past[1:], log.weight-log.past[0].weight()
	}
	s.log = log
}

// since returns the changes since a version, and that version's timestamp. It returns nil if the log lacks the version.
func (l changeLog) since(version uint64) (_ *ChangeSet, timestamp uint64) {
	if l.present != nil && l.present.version == version {
		return &l.present.changes, l.present.timestamp
	}
	at, found := slices.BinarySearchFunc(l.past, version, func(v *loggedVersion, version uint64) int { return cmp.Compare(v.version, version) })
	if !found {
		return nil, 0
	}
	all, sets := &ChangeSet{}, []*ChangeSet{&l.present.changes}
	for _, v := range l.past[at:] {
		sets = append(sets, &v.changes)
	}
	for _, f := range keyedFields {
		f.merge(all, sets)
	}
	return all, l.past[at].timestamp
}
