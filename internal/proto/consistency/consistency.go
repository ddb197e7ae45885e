// Package consistency has the messages by which the replicas of a Raft group compare their state, and what a replica
// reports about its checks. Package consensus/internal/checker describes the protocol. Requests need the gate
// compat.ConsistencyChecks.
package consistency

import "skein/catalog"

// Step is what a Request asks for.
type Step string

// A gateway sends Compare. The worker that gets it is the coordinator, and sends the other steps to all replicas.
const (
	Compare Step = "compare" // Run a whole comparison.
	Begin   Step = "begin"   // Pin the replica's state.
	Sum     Step = "sum"     // Return the checksum of the pinned state, and release it.
	Judge   Step = "judge"   // Record the verdict.
)

// Request is one step of a comparison.
type Request struct {
	Authorization []byte           `json:"authorization,omitempty"`
	Step          Step             `json:"step"`
	Group         catalog.TabletID `json:"group"`             // a tablet, or catalog.MetaGroupID
	Replica       uint64           `json:"replica,omitempty"` // the Raft id of the receiver's replica
	Check         uint64           `json:"check,omitempty"`   // connects Begin, the log entry and Sum
	// MetadataVersion is the version that the receiver first catches up with.
	MetadataVersion uint64 `json:"metadata_version,omitempty"`

	// AtEntry makes Sum use the state at the check's log entry, instead of the state at Begin.
	AtEntry bool `json:"at_entry,omitempty"`
	// Abandon makes Sum only release the state.
	Abandon bool `json:"abandon,omitempty"`
	// OnDemand makes Sum read at full speed, and scrub the replica too.
	OnDemand bool `json:"on_demand,omitempty"`

	// Verdict is Consistent, Diverged or Inconsistent for the receiver of Judge.
	Verdict Status `json:"verdict,omitempty"`
	// LastVoter, in Judge, is the highest Raft id among the members when the difference was first seen.
	LastVoter uint64 `json:"last_voter,omitempty"`

	// These belong to the search for partial commits.
	Groups  []catalog.TabletID `json:"groups,omitempty"`
	Part    Part               `json:"part,omitzero"`
	Partial []PartialCommits   `json:"partial,omitempty"`

	// Object belongs to the sweep of the bucket.
	Object Object `json:"object,omitzero"`
}

// Reply answers a Request. Only Compare and CompareOutcomes set Status and Detail. Compare's State is that of the majority, if any.
type Reply struct {
	State
	Status Status `json:"status,omitempty"`
	Detail string `json:"detail,omitempty"`
	// LastVoter answers Sum. It is that of the verdict that began the replica's conflict, or 0.
	LastVoter uint64 `json:"last_voter,omitempty"`
	// Search is a pointer, because the released API of package consensus lets a program compare two replies.
	Search *SearchReply `json:"search,omitempty"`
	// Objects answers ListObjects.
	Objects *ObjectPage `json:"objects,omitempty"`
}

// SearchReply answers a step of the search for partial commits.
type SearchReply struct {
	Outcomes []GroupOutcomes  `json:"outcomes,omitempty"` // answers CountOutcomes and ListOutcomes
	Partial  []PartialCommits `json:"partial,omitempty"`  // answers CompareOutcomes
}

// Found returns the reply's Search, which is empty if it has none.
func (r Reply) Found() SearchReply {
	if r.Search == nil {
		return SearchReply{}
	}
	return *r.Search
}

// State summarizes a replica at one log index.
type State struct {
	Index        uint64 `json:"index,omitempty"`
	TableVersion uint64 `json:"table_version,omitempty"` // of the definition whose columns were read
	Rows         uint64 `json:"rows,omitempty"`
	Checksum     uint64 `json:"checksum,omitempty"`
}

// Status is the outcome of a comparison.
type Status string

// The outcomes.
const (
	Consistent   Status = "consistent"   // All replicas agree.
	Incomplete   Status = "incomplete"   // No difference is known, but some replica was not compared.
	Corrupt      Status = "corrupt"      // A replica's stored data is damaged.
	Diverged     Status = "diverged"     // A minority differs from the majority.
	Inconsistent Status = "inconsistent" // Replicas differ and no majority agrees, or the tablet has a partial commit.
)

// Statuses lists the outcomes, the gravest last.
var Statuses = [...]Status{Consistent, Incomplete, Corrupt, Diverged, Inconsistent}

// Findings is what is known about the integrity of one replica.
type Findings struct {
	// Damage is why the replica's data is known to be corrupt or wrong.
	Damage string `json:"damage,omitempty"`
	// Conflict describes a difference from other replicas that needs an operator.
	Conflict string `json:"conflict,omitempty"`
	// PartialCommit is the timestamp of the tablet's last known partial commit, or 0. It counts only above IgnoredUntil.
	PartialCommit uint64 `json:"partial_commit,omitempty"`
	// Scrubbed and Compared are the ends of the last scrub and comparison in Unix milliseconds, or 0.
	Scrubbed int64 `json:"scrubbed,omitempty"`
	Compared int64 `json:"compared,omitempty"`
}
