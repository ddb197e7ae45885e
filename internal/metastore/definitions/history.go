package definitions

import (
	"encoding/json"
	"maps"
	"math"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
)

func init() {
	register(endHistory)
}

var recordJoins = journal.Reserve('J')

// History discards retired tables and former definitions, and hides them from later grants. The grants and the seal of
// a discarded table pass to the earlier tables of its lineage.
type History struct {
	*journal.Journal
	host   Host
	tables *tableset.Set
	joins  []access.Join // see MetaSnapshot.Joins; replaced, never modified
	ledger ledger
}

func (h *History) load(record byte, _ uint64, value []byte) (bool, error) {
	if record != recordJoins {
		return false, nil
	}
	return true, json.Unmarshal(value, &h.joins)
}

func (h *History) snapshot(snap *metastore.MetaSnapshot) { snap.Joins = h.joins }

// Kept reports whether the gate compat.KeptHistory is open.
func (h *History) Kept() bool { return h.host.Compatibility().Open(compat.KeptHistory) }

// Remove deletes a table's record and ends the jobs on its tablets. Unlike Discard, it passes on neither grants nor
// seal.
func (h *History) Remove(id catalog.TableID) {
	h.host.ReleaseTablets(id)
	h.tables.Remove(id)
}

// Discard removes a table with its history. If it is the newest of its lineage, the next newest inherits its grants.
func (h *History) Discard(r *tableset.Record) {
	if r.Retired != nil {
		h.passSeal(r, r.Public())
	}
	if earlier := h.tables.Lineage(r); len(earlier) > 0 {
		if next := earlier[len(earlier)-1]; r.Retired == nil || metastore.CompareRetired(next.Public(), r.Public()) < 0 {
			h.tables.Amend(next, func(e *tableset.Record) { e.Table.ACL = aclOfEarlier(next.Table, r.Table) })
		}
	}
	end := h.Now
	if r.Retired != nil {
		end = r.Retired.At
	}
	h.Counters.NamesKnownFrom = max(h.Counters.NamesKnownFrom, end)
	h.Remove(r.Table.ID)
}

// storable returns a seal as a record holds it.
func (h *History) storable(seal access.Seal) *access.Seal {
	if seal.At == 0 || !h.Kept() {
		return nil
	}
	return &seal
}

// passSeal gives the seal of a table that leaves its lineage to the table before it.
func (h *History) passSeal(leaving *tableset.Record, end metastore.RetiredTable) {
	for _, r := range slices.Backward(h.tables.Lineage(leaving)) {
		if metastore.CompareRetired(r.Public(), end) < 0 {
			h.tables.Amend(r, func(e *tableset.Record) {
				e.Retired.Seal = h.storable(metastore.SealOf(r.Public()).Then(metastore.SealOf(end)))
			})
			return
		}
	}
}

// sealAgainst hides the earlier tables of a lineage from the readers that a new ACL adds to its visible table.
func (h *History) sealAgainst(visible *tableset.Record, acl *privilege.ACL) {
	if visible.History.OrEmpty().Lineage == 0 {
		return
	}
	gained := access.Seal{Readers: access.Readers(acl)}.Without(access.Readers(visible.Table.ACL)).Readers
	for _, r := range h.tables.Lineage(visible) {
		was := metastore.SealOf(r.Public())
		if seal := was.Without(gained); len(seal.Readers) < len(was.Readers) {
			h.tables.Amend(r, func(e *tableset.Record) { e.Retired.Seal = h.storable(seal) })
		}
	}
}

// recordJoins records when the memberships that p adds to was began, if a seal may need that time.
func (h *History) recordJoins(was, p *privilege.Policy) {
	if !h.Kept() {
		return
	}
	oldest := uint64(math.MaxUint64)
	for _, r := range h.tables.Retired() {
		oldest = min(oldest, r.Retired.At)
	}
	if joins := access.Joins(h.joins, was.Members, p.Members, h.Now, oldest); !slices.Equal(joins, h.joins) {
		h.joins = joins
		h.Write(recordJoins, 0, joins)
	}
}

func endHistory(s *Set, r *metastore.EndHistory) metastore.Answer {
	changed := s.Counters.HistoryBegan == 0 // The next version begins the history.
	for _, id := range slices.Sorted(maps.Keys(r.Until)) {
		changed = s.history.end(id, r.Until[id]) || changed
	}
	if changed {
		s.Counters.Version++
	}
	return s.Accepted(nil)
}

// end discards the history that had ended by a timestamp, and reports whether there was any.
func (h *History) end(id catalog.TableID, until uint64) bool {
	switch r := h.tables.Stored(id); {
	case r == nil:
		return false
	case metastore.IsInternal(id):
		h.Remove(id)
	case r.Retired != nil && r.Retired.At <= until:
		h.Discard(r)
	default:
		return h.endDefinitions(id, until)
	}
	return true
}

// endDefinitions is end for the former definitions alone.
func (h *History) endDefinitions(id catalog.TableID, until uint64) bool {
	r := h.tables.Stored(id)
	if r == nil || r.History.After(until) == r.History {
		return false
	}
	for _, d := range r.History.Former {
		if d.Until <= until {
			h.Counters.NamesKnownFrom = max(h.Counters.NamesKnownFrom, d.Until)
		}
	}
	h.tables.Amend(r, func(r *tableset.Record) { r.History = r.History.After(until) })
	return true
}

// changeACLs applies a change to the ACLs of the retired tables and of their sequences.
func (h *History) changeACLs(change func(privilege.Kind, *privilege.ACL) *privilege.ACL) {
	for _, old := range h.tables.Retired() {
		acl, sequences := change(privilege.Table, old.Table.ACL), slices.Clone(old.Retired.Sequences)
		for i, was := range sequences {
			if q := *was; change(privilege.Sequence, q.ACL) != q.ACL {
				q.ACL, sequences[i] = change(privilege.Sequence, q.ACL), &q
			}
		}
		if acl != old.Table.ACL || !slices.Equal(sequences, old.Retired.Sequences) {
			h.tables.Amend(old, func(r *tableset.Record) { r.Table.ACL, r.Retired.Sequences = acl, sequences })
		}
	}
}

// reassign gives the retired tables of a role to another.
func (h *History) reassign(from, to string) {
	h.changeACLs(func(k privilege.Kind, acl *privilege.ACL) *privilege.ACL {
		if acl.OwnerName() != from {
			return acl
		}
		return acl.WithOwner(k, to)
	})
}

// revoke takes from a role what it was granted on retired tables, and what it has passed on.
func (h *History) revoke(role string) {
	h.changeACLs(func(k privilege.Kind, acl *privilege.ACL) *privilege.ACL {
		if acl.Mentions(role) {
			acl, _ = acl.Without(k, privilege.Grant{Grantor: acl.Owner, Grantee: role, Privileges: k.All()}, true) // cannot fail with cascade
		}
		return acl
	})
}
