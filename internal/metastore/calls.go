package metastore

import "skein/catalog"

// Wire names of the calls that a node serves itself, without a log entry.
const (
	CallSnapshot     = "snapshot"      // SnapshotRequest -> SnapshotReply
	CallVersion      = "version"       // VersionRequest -> WatchReply
	CallWatch        = "watch"         // WatchRequest -> WatchReply
	CallAwaitLeaders = "await_leaders" // AwaitLeaders -> LeadersReply

	// CallSplitTablet splits a tablet in the middle of its rows. The node that is asked must
	// have a replica of it: SplitTablet -> TableReply.
	CallSplitTablet = "split_tablet"

	// CallTransferLeader transfers a tablet's leadership to a node with a replica: TransferLeader -> TableReply. The
	// meta group's state does not track leaders.
	CallTransferLeader = "transfer_leader"
)

// SnapshotRequest asks for a metadata snapshot.
type SnapshotRequest struct {
	// Stale answers from the local replica without asking the quorum, so the
	// answer may be old.
	Stale bool `json:"stale,omitempty"`
	// Known, if not 0, is a version that the caller has. The answer then needs MetaSnapshot.Complete.
	Known uint64 `json:"known,omitempty"`
	// Delta asks for only the difference from Known; see SnapshotReply.
	Delta bool `json:"delta,omitempty"`
	// KnownTimestamp distinguishes Known from a version with the same number that the cluster made after it lost entries.
	KnownTimestamp uint64 `json:"known_timestamp,omitempty"`
}

func (SnapshotRequest) Command() string { return CallSnapshot }

// VersionRequest asks only for the version of a snapshot.
type VersionRequest SnapshotRequest

func (VersionRequest) Command() string { return CallVersion }

// WatchRequest waits until the metadata version exceeds After.
type WatchRequest struct {
	After      uint64 `json:"after"`
	WaitMillis int64  `json:"wait_millis,omitempty"` // at most, 0 for the default
}

func (WatchRequest) Command() string { return CallWatch }

// WatchReply has the version at the end of the wait. It does not exceed After if nothing changed.
type WatchReply struct {
	Version uint64 `json:"version"`
}

// AwaitLeaders waits until the receiving node runs a replica of each tablet and knows its leader. The tablets need not
// be in the node's metadata yet.
type AwaitLeaders struct {
	Tablets    []catalog.TabletID `json:"tablets"`
	WaitMillis int64              `json:"wait_millis"` // at most, up to consensus.MaxWatch
}

func (AwaitLeaders) Command() string { return CallAwaitLeaders }

// LeadersReply has the leaders that were known at the end of the wait.
type LeadersReply struct {
	Leaders map[catalog.TabletID]catalog.NodeID `json:"leaders"`
}

// TransferLeader names a tablet and a node with a replica of it.
type TransferLeader struct {
	Tablet catalog.TabletID `json:"tablet"`
	To     catalog.NodeID   `json:"to"`
}

func (TransferLeader) Command() string { return CallTransferLeader }
