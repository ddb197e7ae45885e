package consistency

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/internal/base/wire"
	"skein/internal/metastore"
)

// The steps that search for partial commits: transactions that one participant has committed and another has aborted.
// A gateway sends CompareOutcomes, and the worker that gets it sends the others.
// They need ComparesOutcomes.
const (
	CompareOutcomes Step = "compare_outcomes" // Search among the transactions of Groups, or among all.
	CountOutcomes   Step = "count_outcomes"   // Count the outcomes that the replicas of Groups remember.
	ListOutcomes    Step = "list_outcomes"    // Return those of one Part.
	NotePartial     Step = "note_partial"     // Record the findings in Partial.
)

// ComparesOutcomes reports whether all workers know those steps. That holds before the upgrade is finalized, which matters
// because a busy tablet soon evicts the outcomes that release 0.6 has left.
func ComparesOutcomes(meta *metastore.MetaSnapshot) bool {
	older := func(n metastore.NodeInfo) bool { return n.Compatibility < int(compat.OutcomeChecks) }
	return meta.Compatibility.Open(compat.OutcomeChecks) || len(meta.Nodes) > 0 && !slices.ContainsFunc(meta.InUse(), older)
}

// IgnoredUntil returns the last commit timestamp whose partial commits an operator has dealt with.
func IgnoredUntil(meta *metastore.MetaSnapshot) uint64 {
	return hlc.TimestampOf(metastore.SettingTime(meta, metastore.SettingIgnorePartialCommitsUntil).Add(time.Microsecond)) - 1
}

// Ending is how a transaction has ended in one Raft group.
type Ending byte

// The endings. Their numbers travel between nodes.
const (
	Committed         Ending = 1
	AbortedPrepared   Ending = 2
	AbortedUnprepared Ending = 3
	Aborted           Ending = 4 // under release 0.6 or earlier, which did not record whether the transaction was prepared
)

// Outcome is what a Raft group remembers of a transaction.
type Outcome struct {
	Txn    string
	Ending Ending
	Time   uint64 // the commit timestamp, or the time of the abort if that is known
}

// Part is one of several disjoint sets of transaction ids.
type Part struct {
	Number uint64 `json:"number"`
	Of     uint64 `json:"of"`
}

// Has reports whether a transaction belongs to the part.
func (p Part) Has(txn string) bool { return p.Of <= 1 || xxhash.Sum64String(txn)%p.Of == p.Number }

// GroupOutcomes is the answer of one replica to CountOutcomes or ListOutcomes.
type GroupOutcomes struct {
	Group   catalog.TabletID `json:"group"`
	Count   int              `json:"count,omitempty"`
	Encoded []byte           `json:"encoded,omitempty"` // see EncodeOutcomes
}

// EncodeOutcomes returns the compact form in which outcomes travel.
func EncodeOutcomes(list []Outcome) (encoded []byte) {
	for _, o := range list {
		encoded = binary.AppendUvarint(append(wire.AppendString(encoded, o.Txn), byte(o.Ending)), o.Time)
	}
	return encoded
}

// Each calls visit for the Count outcomes in Encoded.
func (g GroupOutcomes) Each(visit func(Outcome)) error {
	r := wire.NewReader(g.Encoded)
	for range g.Count {
		o := Outcome{Txn: r.Text(), Ending: Ending(r.Byte()), Time: r.Uvarint()}
		if r.Err() != nil {
			break
		}
		visit(o)
	}
	return r.Done()
}

// PartialCommits describes the partial commits in which one tablet has taken part.
type PartialCommits struct {
	Tablet catalog.TabletID `json:"tablet"`
	Count  int              `json:"count,omitempty"`
	// First and Last are their lowest and highest commit timestamp.
	First uint64 `json:"first,omitempty"`
	Last  uint64 `json:"last"`
	// Example says how the participants of the last one disagree. If Count is 0, it is a remark that changes no status.
	Example string `json:"example,omitempty"`
}
