// Package compaction decides what is compacted, and when. It changes no data.
//
// [Policy] chooses the segments of a tablet by their metadata. It never chooses a run whose rewrite would lose a column.
// The choice is local to a replica, so replicas may choose differently. [Queue] orders the turns of a store's tablets, and
// [Limits] bounds their cores and memory. [Admission] bounds the merges that last several turns.
package compaction
