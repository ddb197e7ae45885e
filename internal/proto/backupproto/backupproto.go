// Package backupproto has the Flight actions by which skein backup proves that stored rows are unchanged. Their requests
// and replies are JSON. They need the role pg_backup, and the gate compat.RowOrigins.
package backupproto

import (
	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/schema/roworigin"
)

const (
	// ActionMark takes a MarkRequest and returns a MarkReply.
	ActionMark = "skein.mark_backup"
	// ActionUnchanged takes an UnchangedRequest and returns an UnchangedReply.
	ActionUnchanged = "skein.unchanged_tablets"
	// ActionMarkTablets takes a MarkTabletsRequest and returns a MarkTabletsReply.
	ActionMarkTablets = "skein.mark_tablets"
)

// MarkRequest advances the mark of a running backup by one step, and asks for those of earlier backups.
type MarkRequest struct {
	// From is the mark as the backup has last left it. Step 0 creates it.
	From metastore.BackupMark `json:"from"`
	// Ask has ids of marks.
	Ask []string `json:"ask,omitempty"`
}

// MarkReply answers a MarkRequest.
type MarkReply struct {
	// Marks are those of Ask that the cluster has.
	Marks []metastore.BackupMark `json:"marks,omitempty"`
	// Snapshot is the timestamp at which the caller's transaction reads, or 0 outside a transaction.
	Snapshot uint64 `json:"snapshot,omitempty"`
}

// UnchangedRequest asks which tablets of a table have no commit after one timestamp, and will get none up to another.
type UnchangedRequest struct {
	Table catalog.TableID `json:"table"`
	After uint64          `json:"after"`
	UpTo  uint64          `json:"up_to"`
	// Marks are those of an earlier backup. A tablet is unchanged only if it is named here, and still has that mark.
	Marks []roworigin.Mark `json:"marks,omitempty"`
}

// UnchangedReply divides the present tablets of the table. A tablet that cannot be reached is among the others.
type UnchangedReply struct {
	Unchanged []catalog.TabletID `json:"unchanged,omitempty"`
	Others    []catalog.TabletID `json:"others,omitempty"`
}

// MarkTabletsRequest puts a new mark into the present tablets of a table, and looks for earlier marks in them.
type MarkTabletsRequest struct {
	Table catalog.TableID `json:"table"`
	// Skip names the tablets to leave alone.
	Skip []catalog.TabletID `json:"skip,omitempty"`
	Ask  []roworigin.Mark   `json:"ask,omitempty"`
}

// MarkTabletsReply answers a MarkTabletsRequest.
type MarkTabletsReply struct {
	// Added has the new mark of each tablet.
	Added []roworigin.Mark `json:"added,omitempty"`
	// Found are those of Ask that any of these tablets has.
	Found []roworigin.Mark `json:"found,omitempty"`
}
