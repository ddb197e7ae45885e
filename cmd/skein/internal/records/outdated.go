package records

import (
	"bytes"
	"maps"
	"slices"

	"skein/sqlstate"
)

// Kafka orders records only within a partition, and a key moves to another partition when its topic gains some. A backlog
// can then deliver an older change after a newer one. With Options.VersionBy, the caller stores a KeyVersion for each key,
// also for a deleted one, and Batch.Plan leaves out the changes that are older.
//
// An update may lack large values that it has not changed. Those columns keep their own stamps. Suppose that a row has
// version 1, and that version 3 arrives without the column body. If version 2 arrives then, it sets only body.

// OtherTopic is the partition of a change from another topic, or of an unknown one.
const OtherTopic = -1

// Stamp has all that can order a change among those of its key.
type Stamp struct {
	Version   []byte `json:"version,omitempty"` // nil if the change has none, as a tombstone often does
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Millis    int64  `json:"ms"`
}

// KeyVersion describes the latest change of a key that the table has.
type KeyVersion struct {
	Key KeyHash
	Stamp
	Deleted bool
	// Unchanged has the stamps of the columns whose values come from earlier changes.
	Unchanged map[string]Stamp
}

// InOtherTopic returns the version as the consumer of another topic must see it, which cannot compare its offsets.
func (v KeyVersion) InOtherTopic() KeyVersion {
	v.Partition, v.Unchanged = OtherTopic, maps.Clone(v.Unchanged)
	for name, stamp := range v.Unchanged {
		stamp.Partition = OtherTopic
		v.Unchanged[name] = stamp
	}
	return v
}

// movedRow is the name in KeyVersion.Unchanged for the row that a key change has copied.
const movedRow = ""

var errLateFields = sqlstate.New(sqlstate.DataException, "a newer record of the key has come first, but it lacks TOAST values that this one may have changed").
	WithHint("Set REPLICA IDENTITY FULL on the source table, and take a snapshot of the row.")

const tieNotice = "two partitions have changes of one key with the same version and timestamp, so their order is unknown; the one that arrives last wins"

// judge follows the versions of keys through the rows of a batch.
type judge struct {
	*unplanned
	stored map[KeyHash]KeyVersion
	// latest has the versions that the rows have changed, and changed has their indexes.
	latest  []KeyVersion
	changed map[KeyHash]int

	outdated       int
	unorderedMoves []int
	rejected       map[int32]bool
	sawTie         bool
}

// report gives a batch the outcome of all its rows.
func (j *judge) report(b *Batch) {
	for record := range j.rejected {
		b.Rejects = append(b.Rejects, Reject{int(record), errLateFields})
	}
	sortRejects(b.Rejects)
	if j.sawTie && !slices.Contains(b.Notices, tieNotice) {
		b.Notices = append(b.Notices, tieNotice)
	}
	// Consumers that write the versions in one order do not deadlock on them.
	slices.SortFunc(j.latest, func(x, y KeyVersion) int { return compareKeys(x.Key, y.Key) })
	b.Versions, b.Outdated, b.UnorderedMoves = j.latest, j.outdated, j.unorderedMoves
}

func (j *judge) versionOf(key KeyHash) (KeyVersion, bool) {
	if i, ok := j.changed[key]; ok {
		return j.latest[i], true
	}
	if v, ok := j.stored[key]; ok {
		return v, true
	}
	return KeyVersion{Key: key, Stamp: Stamp{Partition: OtherTopic}}, false
}

func (j *judge) set(v KeyVersion) {
	if i, ok := j.changed[v.Key]; ok {
		j.latest[i] = v
		return
	}
	j.changed[v.Key] = len(j.latest)
	j.latest = append(j.latest, v)
}

// isOlder reports whether a change has happened before another of its key.
func (j *judge) isOlder(change, other Stamp) bool {
	samePartition := change.Partition == other.Partition
	versionsDecide := change.Version != nil && other.Version != nil && !(samePartition && j.inSourceOrder)
	if order := bytes.Compare(change.Version, other.Version); versionsDecide && order != 0 {
		return order < 0
	}
	if samePartition {
		return change.Offset < other.Offset
	}
	if repeated := versionsDecide && j.isPosition; change.Millis == other.Millis && !repeated {
		j.sawTie = true
	}
	return change.Millis < other.Millis
}

// decide lets a row take effect, in full or in part, or marks it as outdated.
func (j *judge) decide(r *row, key KeyHash) {
	shape, record := j.shapes.all[r.shape], &j.records[r.record]
	if shape.action == Truncate {
		return
	}
	stamp := Stamp{Version: j.versions[r.version], Partition: record.Partition, Offset: record.Offset, Millis: record.Time.UnixMilli()}
	last, known := j.versionOf(key)
	if known && j.isOlder(stamp, last.Stamp) {
		j.outdated++
		j.salvage(r, stamp, last)
		return
	}
	if shape.action.Copies() && stamp.Partition != last.Partition {
		j.unorderedMoves = append(j.unorderedMoves, int(r.record))
	}
	next := KeyVersion{Key: key, Stamp: stamp, Deleted: shape.action.deletes(), Unchanged: last.keptBy(shape)}
	if repeatsDeletion := next.Deleted && last.Deleted && stamp.Partition == last.Partition; repeatsDeletion && stamp.Version == nil {
		next.Version, next.Unchanged = last.Version, last.Unchanged // Debezium follows each deletion with a tombstone.
	}
	j.set(next)
}

// keptBy returns the stamps of the values that the next change takes from the row.
func (v KeyVersion) keptBy(next shape) map[string]Stamp {
	names := next.kept
	switch {
	case next.action == MoveOut:
		names = []string{movedRow}
	case next.action == Update && next.partial.Column != "":
		names = []string{next.partial.Column}
	case len(names) == 0:
		return nil
	}
	kept := make(map[string]Stamp, len(names))
	for _, name := range names {
		stamp, isOlder := v.Unchanged[name]
		if !isOlder {
			stamp = v.Stamp
		}
		kept[name] = stamp
	}
	return kept
}

// salvage reduces an outdated row to the columns that the newer changes have left as they were.
func (j *judge) salvage(r *row, stamp Stamp, last KeyVersion) {
	r.skipped = true
	action, t := j.shapes.all[r.shape].action, j.shapes.target
	if len(last.Unchanged) == 0 || action.deletes() || action.Copies() {
		return
	}
	has := make([]presence, len(t.columns))
	last.Unchanged = maps.Clone(last.Unchanged)
	if copied, ok := last.Unchanged[movedRow]; ok && r.mayHaveToast && !j.isOlder(stamp, copied) {
		j.rejected[r.record] = true
		return
	}
	for at := range t.columns {
		c := &t.columns[at] // A copy would race with the decoder, which caches in the column while it reads the next batch.
		has[at] = unavailable
		kept, ok := last.Unchanged[c.Name]
		if !ok || j.isOlder(stamp, kept) || !j.shapes.hasValue(*r, at) {
			continue
		}
		if c.origin == fromValue { // An update cannot set only some of its fields.
			j.rejected[r.record] = true
			return
		}
		has[at], last.Unchanged[c.Name], r.skipped = present, stamp, false
	}
	if !r.skipped {
		r.shape, r.omits = j.shapes.of(Update, has, nil), 0
		j.set(last)
	}
}
