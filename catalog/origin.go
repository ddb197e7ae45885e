package catalog

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
)

// OriginIn returns a number for where the rows of a cluster's table come from. A new table has a number of its own,
// and ALTER TABLE keeps it. A restore adds one random number to the former origins of all its tables, with wraparound.
// The difference between two origins therefore lasts as long as their tables are only restored together.
//
// A copy that loses the field Origin, as one by an earlier release does, counts as a new table.
func (t *Table) OriginIn(cluster string) int64 {
	if t.Origin != 0 {
		return t.Origin
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%d", cluster, t.ID))
	return int64(binary.BigEndian.Uint64(sum[:]))
}
