package flightproto

import (
	"skein/catalog"
	"skein/internal/base/keyrange"
	"skein/internal/proto/consistency"
)

// Names of a worker's actions. Their bodies and results are frames around the matching messages of skein.proto.
// ActionStatus is an exception: its body is an envelope, and its result a WorkerStatus as JSON. Each action has one
// result, except ActionMeta (see EncodeMeta).
const (
	ActionStart    = "skein.start"
	ActionCancel   = "skein.cancel"
	ActionRefill   = "skein.refill"
	ActionKeys     = "skein.keys"
	ActionRenew    = "skein.renew"
	ActionSteal    = "skein.steal"
	ActionBarrier  = "skein.barrier"
	ActionRevoke   = "skein.revoke"
	ActionReport   = "skein.report"
	ActionTransact = "skein.transact"
	// ActionTransactRehearsal is ActionTransact behind the gate compat.Rehearsal. No release serves it.
	ActionTransactRehearsal = "skein.transact.rehearsal"
	ActionMeta              = "skein.meta"
	ActionStatus            = "skein.status"
)

// WorkerStatus is the result of ActionStatus.
type WorkerStatus struct {
	Node            catalog.NodeID `json:"node"`
	Version         uint32         `json:"protocol_version"`
	Clock           uint64         `json:"clock"` // HLC
	MetadataVersion uint64         `json:"metadata_version"`
	Fragments       int            `json:"fragments"` // registered now
	Queries         int            `json:"queries"`
	Writes          int            `json:"writes"`       // streams open now
	MemoryBytes     int64          `json:"memory_bytes"` // reserved by queries
	Tablets         []TabletStatus `json:"tablets"`      // ascending by id
	// Build is the version of the program.
	Build string `json:"build,omitempty"`
	// MetaLeader is the meta group's leader as this worker sees it, or 0. MetaApplied is the last index of that group's
	// log that the worker has applied.
	MetaLeader  catalog.NodeID `json:"meta_leader,omitempty"`
	MetaApplied uint64         `json:"meta_applied,omitempty"`
	// MetaFindings concern the worker's replica of that group. Release 0.5 neither sets nor reads them.
	MetaFindings consistency.Findings `json:"meta_findings,omitzero"`
	// FreeBytes is the free space on the data volume, and VolumeBytes that plus the used space, or
	// 0 if both are unknown. LowDisk says that the worker takes no rows.
	FreeBytes   int64 `json:"free_bytes,omitempty"`
	VolumeBytes int64 `json:"volume_bytes,omitempty"`
	LowDisk     bool  `json:"low_disk,omitempty"`
	// DiskPressure says that less than history_min_free is free. Release 0.5 neither sets nor reads it.
	DiskPressure bool `json:"disk_pressure,omitempty"`
	// CoreMicros is the CPU time of the process, divided by the number of its cores. Release 0.5 neither sets nor reads it.
	CoreMicros int64 `json:"core_micros,omitempty"`
	// Cores is that number, and ProcessBytes the memory of the process without mapped files. Release 0.6 neither sets nor reads them.
	Cores        int   `json:"cores,omitempty"`
	ProcessBytes int64 `json:"process_bytes,omitempty"`
	// QueryCacheBytes is the worker's setting query_cache. Release 0.6 neither sets nor reads it.
	QueryCacheBytes int64 `json:"query_cache_bytes,omitempty"`
	// Opening counts the stored replicas that the worker has yet to open after its start. Tablets may lack them.
	Opening int `json:"opening,omitempty"`
	// Seen is the time of the last contact with each node, in Unix milliseconds.
	Seen map[catalog.NodeID]int64 `json:"seen,omitempty"`
	// Bucket is the zero value for a worker without one. Release 0.6 neither sets nor reads it.
	Bucket BucketStatus `json:"bucket,omitzero"`
}

// BucketStatus describes a worker's use of the bucket of cold rows. The counts begin with the worker's start.
type BucketStatus struct {
	Configured     bool   `json:"configured,omitempty"`
	Requests       uint64 `json:"requests,omitempty"`
	FailedRequests uint64 `json:"failed_requests,omitempty"`
	// CacheHits and CacheMisses count pages of the disk cache, and CacheBytes is its size.
	CacheHits   uint64 `json:"cache_hits,omitempty"`
	CacheMisses uint64 `json:"cache_misses,omitempty"`
	CacheBytes  int64  `json:"cache_bytes,omitempty"`
	// Failure is the error of the last request, unless one has succeeded since.
	Failure string `json:"failure,omitempty"`
}

// TabletStatus is the state of one tablet's replica on a worker.
type TabletStatus struct {
	Tablet  catalog.TabletID `json:"tablet"`
	Table   catalog.TableID  `json:"table"`
	Name    string           `json:"table_name"`
	Leader  catalog.NodeID   `json:"leader,omitempty"` // 0: none known
	Applied uint64           `json:"applied"`          // Raft index
	Rows    uint64           `json:"rows"`             // committed
	Bytes   uint64           `json:"bytes"`            // encoded
	// LocalBytes and ColdBytes are the sizes of the replica's segments on the worker's disk, and in the bucket. CoolingFailure
	// is why its last step of moving rows between them has failed. Release 0.6 neither sets nor reads them.
	LocalBytes     uint64 `json:"local_bytes,omitempty"`
	ColdBytes      uint64 `json:"cold_bytes,omitempty"`
	CoolingFailure string `json:"cooling_failure,omitempty"`
	// HistoryBytes estimates the encoded size of the deleted rows that the replica keeps.
	HistoryBytes uint64 `json:"history_bytes,omitempty"`
	// IndexBytes has the size of the stored pages of each secondary index, by its name.
	IndexBytes map[string]int64 `json:"index_bytes,omitempty"`
	// FirstRow is the lowest row id of the segments with live rows, and EndRow the id after the highest.
	// All rows below EndRow were committed by LastCommit.
	FirstRow uint64 `json:"first_row,omitempty"`
	EndRow   uint64 `json:"end_row,omitempty"`
	// SortedRows are the rows in the replica's SortedRuns, which are ordered by SortKey. That is the table's key as the
	// replica knows it.
	SortKey    []catalog.SortColumn `json:"sort_key,omitempty"`
	SortedRows uint64               `json:"sorted_rows,omitempty"`
	SortedRuns int                  `json:"sorted_runs,omitempty"`
	// Oldest is the least timestamp at which the replica can be read. It is 0 if no history is gone.
	Oldest uint64 `json:"oldest,omitempty"`
	// LastCommit is the greatest commit timestamp that the replica has applied. Release 0.4 neither sets nor reads it.
	LastCommit uint64 `json:"last_commit,omitempty"`
	// Failure is why the replica serves nothing, "" if it works. Its sizes are then unknown.
	Failure string `json:"failure,omitempty"`
	// Findings are the results of scrubs and comparisons. Release 0.5 neither sets nor reads them.
	Findings consistency.Findings `json:"findings,omitzero"`
	// Columns has statistics per table column, where the replica keeps them.
	Columns []ColumnStatus `json:"columns,omitempty"`
}

// Local is LocalBytes, or Bytes for a worker of release 0.6.
func (t *TabletStatus) Local() uint64 {
	if t.LocalBytes == 0 && t.ColdBytes == 0 {
		return t.Bytes
	}
	return t.LocalBytes
}

// ColumnStatus summarises the committed values of one column.
type ColumnStatus struct {
	Nulls uint64 `json:"nulls"`
	Bytes uint64 `json:"bytes"`
	// Distinct estimates how many different values there are, 0 for unknown.
	Distinct uint64 `json:"distinct,omitempty"`
	// Min and Max bound the values as encoded keys (catalog.AppendKeyValue);
	// empty is unknown.
	Min []byte `json:"min,omitempty"`
	Max []byte `json:"max,omitempty"`
	// Frequent are values that many rows have, the most frequent first.
	Frequent FrequentValues `json:"frequent,omitempty"`
	// ZoneShare is the share of the blocks whose zone maps admit one value, 0 for unknown. Release 0.5 neither sets nor reads it.
	ZoneShare float32 `json:"zone_share,omitempty"`
	// Runs are the ranges in which most values lie, if the rows are stored in the order of this integer column.
	Runs keyrange.Runs `json:"runs,omitempty"`
	// Paths describes the paths of a jsonb column, in the form of pathstats.Encode. Release 0.6 neither sets nor reads it.
	Paths []byte `json:"paths,omitempty"`
}
