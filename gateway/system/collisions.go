package system

// collisions has the objects of a PostgreSQL session that do not get their first candidate OID. Objects choose in the
// catalog's order, and each takes its first candidate that is still free. The result depends only on the catalog, so
// all sessions and gateways agree on it.
type collisions struct {
	contested map[int64]bool // the first candidates of several objects
	moved     map[oidKey]int64
	holders   map[int64]claim // the inverse of moved
}

// claim is an object's attempt to get an OID.
type claim struct {
	entry   // with the first candidate
	attempt uint64
}

// resolveCollisions visits only the objects that collide. Each loser tries its next candidate, and displaces a holder that
// comes later in the catalog. That ends as if all had chosen in order. suspects must have all contested OIDs.
func resolveCollisions(x *catalogIndex, suspects map[int64]bool) collisions {
	c := collisions{map[int64]bool{}, map[oidKey]int64{}, map[int64]claim{}}
	var losers []claim
	for oid := range suspects {
		first := true
		for e := range x.find(key{kind: byOID, number: oid}) {
			if !first {
				c.contested[oid], losers = true, append(losers, claim{entry: e})
			}
			first = false
		}
	}
	for ; len(losers) > 0; losers = losers[1:] {
		next := losers[0]
		next.attempt++
		oid := next.owner.parts[next.at].attempt(next.attempt)
		holder, taken := c.holders[oid]
		if !taken {
			for e := range x.find(key{kind: byOID, number: oid}) {
				holder, taken = claim{entry: e}, true
				break
			}
		}
		if taken && holder.precedes(next.entry) {
			losers = append(losers, next)
			continue
		}
		c.holders[oid] = next
		if taken {
			losers = append(losers, holder)
		}
	}
	for oid, holder := range c.holders {
		c.moved[holder.owner.parts[holder.at]] = oid
	}
	return c
}
