package system

import "skein/internal/metastore"

// Rows have no transaction numbers, so nothing can wrap around. Monitors still raise an alarm when the age of
// relfrozenxid or datfrozenxid is high. Those columns therefore follow the numbers that transactions take.

const (
	// frozenLag is the distance at which they follow. It keeps the age positive for a transaction with an older number.
	frozenLag = 100_000
	// firstMultiXact is relminmxid and datminmxid. Skein takes no multixact ids, so its mxid_age is always 0.
	firstMultiXact = 1
)

// frozenXID returns the relfrozenxid of all tables.
func frozenXID(s *State) uint32 {
	latest := max(s.LatestNumber, metastore.LastChange(s.Meta, metastore.LatestStamp))
	return max(uint32(max(latest, frozenLag)-frozenLag), metastore.FirstNormalXID)
}

// setFrozen completes the pg_class row of a relation that stores rows. The others have 0, as in PostgreSQL.
func setFrozen(s *State, r *rows) {
	r.set("relfrozenxid", frozenXID(s)).set("relminmxid", firstMultiXact)
}
