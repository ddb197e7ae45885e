package checker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/proto/consistency"
)

// leastSkew is the offset from which a gateway of release 0.6 ignored a worker's clock. That worker's abort then bears a time
// which is at least so much after the commit.
const leastSkew = 10 * time.Second

// namedWriteIDLength is the length of the transaction id of a named write. A single statement's id has it too, and that of an
// explicit transaction is longer.
const namedWriteIDLength = 32

// record is an outcome with the position of the participant that remembers it.
type record struct {
	consistency.Outcome
	participant int
}

// disagreement is how the records of one transaction differ. The gravest is last.
type disagreement int

const (
	noDisagreement disagreement = iota
	// otherTimestamp loses no rows. A worker causes it when it completes a transaction that release 0.6 has left prepared.
	otherTimestamp
	// ambiguousAbort is a partial commit or a named write that was repeated late. Release 0.6 left the same records for both.
	ambiguousAbort
	partialCommit
)

// findings collects the transactions whose records differ, by disagreement and tablet.
type findings struct {
	participants []Participant
	ignoredUntil uint64
	byTablet     map[findingKey]consistency.PartialCommits
}

type findingKey struct {
	kind   disagreement
	tablet catalog.TabletID
}

func newFindings(participants []Participant, ignoredUntil uint64) *findings {
	return &findings{participants, ignoredUntil, map[findingKey]consistency.PartialCommits{}}
}

// search adds the partial commits among some records, which are ordered by transaction and participant.
func (f *findings) search(records []record) {
	for len(records) > 0 {
		end := 1
		for end < len(records) && records[end].Txn == records[0].Txn {
			end++
		}
		f.judge(records[:end])
		records = records[end:]
	}
}

// judge adds a finding if the records of one transaction disagree.
func (f *findings) judge(records []record) {
	var commit record // the earliest, which has the timestamp that the gateway chose
	for _, r := range records {
		if r.Ending == consistency.Committed && (commit.Ending == 0 || r.Time < commit.Time) {
			commit = r
		}
	}
	differs := func(r record) bool { return r.Ending != consistency.Committed || r.Time != commit.Time }
	if commit.Ending == 0 || commit.Time <= f.ignoredUntil || !slices.ContainsFunc(records, differs) {
		return
	}
	t := transaction{commit: commit, firstCommitted: records[0].Ending == consistency.Committed, committedIn: map[*catalog.Table]bool{}}
	for _, r := range records {
		if r.Ending == consistency.Committed {
			t.committedIn[f.participants[r.participant].Table] = true
		}
	}
	var gravest disagreement
	var dissenter Participant
	var involved []Participant
	for _, r := range records {
		p := f.participants[r.participant]
		kind := t.disagreement(r, p)
		if kind > gravest {
			gravest, dissenter = kind, p
		}
		if kind != noDisagreement || r.Ending == consistency.Committed {
			involved = append(involved, p)
		}
	}
	if gravest == noDisagreement {
		return
	}
	ending := "aborted it"
	if gravest == otherTimestamp {
		ending = "committed it later"
	}
	example := fmt.Sprintf("%s has committed transaction %s, and %s has %s", f.participants[commit.participant], commit.Txn, dissenter, ending)
	for _, p := range involved {
		f.add(gravest, p, commit.Time, example)
	}
}

// transaction is what the commits of one transaction show.
type transaction struct {
	commit         record
	firstCommitted bool // the first participant with a record has committed
	committedIn    map[*catalog.Table]bool
}

// disagreement says how a record contradicts the commit. The abort of a tablet that was no participant does not.
//
// Such a tablet belongs to a table that has committed. The repetition of a named write ends its earlier attempts on all tablets
// of its table, and a long INSERT ... SELECT aborts on those that have got no rows.
func (t transaction) disagreement(r record, p Participant) disagreement {
	switch {
	case r.Ending == consistency.Committed && r.Time == t.commit.Time:
		return noDisagreement
	case r.Ending == consistency.Committed:
		return otherTimestamp
	case r.Ending == consistency.AbortedPrepared || !t.committedIn[p.Table]:
		return partialCommit
	case r.Ending == consistency.AbortedUnprepared || r.Time <= t.commit.Time:
		return noDisagreement
	case len(t.committedIn) > 1 || len(r.Txn) != namedWriteIDLength: // A named write has one table.
		return partialCommit
	case t.firstCommitted && r.Time > hlc.Add(t.commit.Time, leastSkew): // The primary was the first participant.
		return ambiguousAbort
	}
	return noDisagreement
}

func (f *findings) add(kind disagreement, p Participant, timestamp uint64, example string) {
	if p.Table == nil { // The metadata has its part of the transaction.
		return
	}
	key := findingKey{kind, p.Group}
	found := f.byTablet[key]
	found.Tablet, found.Count, found.First = p.Group, found.Count+1, min(cmp.Or(found.First, timestamp), timestamp)
	if timestamp > found.Last {
		found.Last, found.Example = timestamp, example
	}
	f.byTablet[key] = found
}

// list returns the partial commits and the remarks on the other disagreements, both ordered by tablet.
func (f *findings) list() (found, remarks []consistency.PartialCommits) {
	byTablet := func(a, b findingKey) int { return cmp.Or(cmp.Compare(a.tablet, b.tablet), cmp.Compare(b.kind, a.kind)) }
	for _, key := range slices.SortedFunc(maps.Keys(f.byTablet), byTablet) {
		switch finding := f.byTablet[key]; key.kind {
		case partialCommit:
			found = append(found, finding)
		case ambiguousAbort:
			remarks = append(remarks, remark(finding, "possible partial commits",
				"harmless if it was a named write that was repeated over 10 s later under release 0.6"))
		case otherTimestamp:
			remarks = append(remarks, remark(finding, "commits at different timestamps", "no rows are missing"))
		}
	}
	return found, remarks
}

// remark turns a finding into a text that changes no status.
func remark(f consistency.PartialCommits, title, meaning string) consistency.PartialCommits {
	first, last := metastore.FormatSettingTime(hlc.TimeOf(f.First)), metastore.FormatSettingTime(hlc.TimeOf(f.Last))
	text := fmt.Sprintf("%s: %d, from %s to %s; %s (%s)", title, f.Count, first, last, f.Example, meaning)
	return consistency.PartialCommits{Tablet: f.Tablet, Example: text}
}

// String names the participant in a finding.
func (p Participant) String() string {
	if p.Table == nil {
		return "the meta group"
	}
	return fmt.Sprintf("tablet %d of %s", p.Group, p.Table.QualifiedName())
}
