package checker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/consistency"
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

// findings collects the partial commits by tablet.
type findings struct {
	participants []Participant
	ignoredUntil uint64
	byTablet     map[catalog.TabletID]consistency.PartialCommits
}

func newFindings(participants []Participant, ignoredUntil uint64) *findings {
	return &findings{participants, ignoredUntil, map[catalog.TabletID]consistency.PartialCommits{}}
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
	at := slices.IndexFunc(records, func(r record) bool { return r.Ending == consistency.Committed })
	if at < 0 {
		return
	}
	commit := records[at]
	agrees := func(r record) bool { return r.Ending == consistency.Committed && r.Time == commit.Time }
	if commit.Time <= f.ignoredUntil || !slices.ContainsFunc(records, func(r record) bool { return !agrees(r) }) {
		return
	}
	t := transaction{commit: commit, firstCommitted: at == 0, committedIn: map[*catalog.Table]bool{}}
	for _, r := range records {
		if r.Ending == consistency.Committed {
			t.committedIn[f.participants[r.participant].Table] = true
		}
	}
	var example string
	var involved []record
	for _, r := range records {
		if agrees(r) {
			involved = append(involved, r)
		} else if how := t.disagreement(r, f.participants[r.participant]); how != "" {
			involved, example = append(involved, r), cmp.Or(example, how)
		}
	}
	if example == "" {
		return
	}
	example = fmt.Sprintf("%s has committed transaction %s, and %s", f.participants[commit.participant], commit.Txn, example)
	for _, r := range involved {
		f.add(f.participants[r.participant], commit.Time, example)
	}
}

// transaction is what the commits of one transaction show.
type transaction struct {
	commit         record
	firstCommitted bool // the first participant with a record has committed
	committedIn    map[*catalog.Table]bool
}

// disagreement says how a record contradicts the commit. It returns "" for the abort of a tablet that was no participant.
//
// Such a tablet belongs to a table that has committed. The repetition of a named write ends its earlier attempts on all tablets
// of its table, and a long INSERT ... SELECT aborts on those that have got no rows.
func (t transaction) disagreement(r record, p Participant) string {
	switch {
	case r.Ending == consistency.Committed:
		return fmt.Sprintf("%s has committed it at another timestamp", p)
	case r.Ending == consistency.AbortedPrepared || !t.committedIn[p.Table]:
		return fmt.Sprintf("%s has aborted it", p)
	case r.Ending == consistency.AbortedUnprepared || r.Time <= t.commit.Time:
		return ""
	case len(t.committedIn) > 1 || len(r.Txn) != namedWriteIDLength: // A named write has one table.
		return fmt.Sprintf("%s has aborted it", p)
	case t.firstCommitted && r.Time > hlc.Add(t.commit.Time, leastSkew): // The primary was the first participant.
		return fmt.Sprintf("%s has aborted it (under release 0.6, a named write that was repeated late left the same records)", p)
	}
	return ""
}

func (f *findings) add(p Participant, timestamp uint64, example string) {
	if p.Table == nil { // The metadata has its part of the transaction.
		return
	}
	found := f.byTablet[p.Group]
	found.Tablet, found.Count, found.First = p.Group, found.Count+1, min(cmp.Or(found.First, timestamp), timestamp)
	if timestamp > found.Last {
		found.Last, found.Example = timestamp, example
	}
	f.byTablet[p.Group] = found
}

func (f *findings) list() []consistency.PartialCommits {
	return slices.SortedFunc(maps.Values(f.byTablet), func(a, b consistency.PartialCommits) int { return cmp.Compare(a.Tablet, b.Tablet) })
}

// String names the participant in a finding.
func (p Participant) String() string {
	if p.Table == nil {
		return "the meta group"
	}
	return fmt.Sprintf("tablet %d of %s", p.Group, p.Table.QualifiedName())
}
