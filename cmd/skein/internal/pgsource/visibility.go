package pgsource

import (
	"context"
	"slices"

	"github.com/jackc/pglogrepl"
)

// Visibility says which transactions had ended when a snapshot was taken.
type Visibility struct {
	// Flushed is the end of the WAL just after that time, or 0 on a standby.
	Flushed pglogrepl.LSN

	next    int64
	running []int64
}

// Visibility returns the snapshot of the connection's open transaction, or else a new snapshot.
func (c *Conn) Visibility(ctx context.Context) (v Visibility, _ error) {
	err := c.Scan(ctx, `SELECT txid_snapshot_xmax(s), ARRAY(SELECT txid_snapshot_xip(s)),
		CASE WHEN pg_is_in_recovery() THEN '0/0' ELSE pg_current_wal_flush_lsn()::text END FROM txid_current_snapshot() s`, nil, &v.next, &v.running, &v.Flushed)
	return v, err
}

// Sees reports whether a committed transaction is visible. The stream can deliver a commit before queries see it.
func (v Visibility) Sees(xid uint32) bool {
	age := int64(int32(uint32(v.next) - xid)) // The stream's ids wrap around.
	return age > 0 && !slices.Contains(v.running, v.next-age)
}

// Equal reports whether no transaction that writes has ended between the two snapshots.
func (v Visibility) Equal(other Visibility) bool {
	return v.next == other.next && slices.Equal(v.running, other.running)
}
