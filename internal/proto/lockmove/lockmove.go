package lockmove

import (
	"context"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/internal/proto/lockmode"
)

// Request has one of the fields after Authorization.
type Request struct {
	Authorization []byte   `json:"authorization,omitempty"`
	Export        *Export  `json:"export,omitempty"`
	Install       *Install `json:"install,omitempty"`
	Release       *Release `json:"release,omitempty"`
	// RowsOf asks for the MovedRows of a transaction.
	RowsOf string `json:"rows_of,omitempty"`
}

// Reply answers a Request.
type Reply struct {
	Grants []Grant `json:"grants,omitempty"`
	// Omitted names a transaction whose row locks are too many for Grants.
	Omitted string      `json:"omitted,omitempty"`
	Rows    []MovedRows `json:"rows,omitempty"`
}

// Export asks a tablet's leader for its locks, which will be installed in the tablets To.
type Export struct {
	Tablet catalog.TabletID   `json:"tablet"`
	To     []catalog.TabletID `json:"to"`
}

// Install replaces a worker's locks in a tablet.
type Install struct {
	Tablet catalog.TabletID `json:"tablet"`
	Grants []Grant          `json:"grants"`
}

// Release frees the copies of an owner's locks in some tablets. If Last is not 0, it instead frees the locks of the
// savepoints from First to Last. With neither, it frees all.
type Release struct {
	Owner   string             `json:"owner"`
	Tablets []catalog.TabletID `json:"tablets,omitempty"`
	First   uint64             `json:"first,omitempty"`
	Last    uint64             `json:"last,omitempty"`
}

// Grant is the locks that one owner has acquired in a tablet under one savepoint.
type Grant struct {
	Owner      string                      `json:"owner"`
	Savepoint  uint64                      `json:"savepoint,omitempty"`
	Rows       [lockmode.RowModes][]uint64 `json:"rows"`
	Keys       [][]byte                    `json:"keys,omitempty"`
	SharedKeys [][]byte                    `json:"shared_keys,omitempty"`
	Sets       []KeySet                    `json:"sets,omitempty"`
	Open       bool                        `json:"open,omitempty"`      // the owner is an open transaction
	Joined     bool                        `json:"joined,omitempty"`    // it holds the table's Write lock
	Protected  bool                        `json:"protected,omitempty"` // a schema change must not preempt it
	Staged     bool                        `json:"staged,omitempty"`    // the keys of its staged rows count as locked
}

// KeySet is a set of keys, each of which is Prefix followed by a hash.
type KeySet struct {
	Prefix []byte        `json:"prefix"`
	Hashes []uint64      `json:"hashes,omitempty"`
	All    bool          `json:"all,omitempty"`
	Mode   lockmode.Mode `json:"mode"`
}

// MovedRows has the new ids of a transaction's locked rows that went from one tablet to another.
type MovedRows struct {
	Source catalog.TabletID  `json:"source"`
	Target catalog.TabletID  `json:"target"`
	IDs    map[uint64]uint64 `json:"ids"` // by the id in Source
}

// Source is a sealed tablet whose rows have all been copied.
type Source struct {
	Tablet catalog.TabletID
	// Locate passes each of some rows that is live to found, with the index of its target and its id there.
	Locate func(rows []uint64, found func(row uint64, target int, id uint64)) error
}

// Mover moves the locks of a worker's tablets.
type Mover interface {
	// Immovable lists the open transactions whose row locks in a local replica cannot be moved.
	Immovable(tablet catalog.TabletID) []string
	// ToLeader copies a tablet's locks to the node that is about to lead it. No lock is granted here until done is called.
	ToLeader(ctx context.Context, tablet catalog.TabletID, to catalog.NodeID) (done func())
	// ToTargets copies the locks of the sources of a split or merge to the leaders of its targets. It fails if some row
	// locks stay behind.
	ToTargets(ctx context.Context, sources []Source, targets []catalog.TabletID) error
}

// retryMark makes the id of a repeated commit that of a subtransaction, which shares its parent's locks.
const retryMark = "~commit"

// CommitID returns the id for an attempt to commit a transaction, counted from 1. Each attempt needs its own, because
// tablets remember that the earlier ones were aborted.
func CommitID(txn string, attempt int) string {
	if attempt == 1 {
		return txn
	}
	return txn + retryMark + strconv.Itoa(attempt)
}

// Committer reverses CommitID. It returns any other id unchanged.
func Committer(id string) string {
	txn, _, _ := strings.Cut(id, retryMark)
	return txn
}
