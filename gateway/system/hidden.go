package system

import (
	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
)

// hidden says what a session must not see. The zero value hides nothing.
type hidden struct {
	// temporary hides the temporary relations other than those of session.
	temporary bool
	session   *catalog.Temporary
	// access, unless nil, hides the split keys that it may not read.
	access *metastore.Access
	// unlisted hides the relations on which access has no privilege at all.
	unlisted bool
}

// hideTemporary hides the temporary tables of other sessions, which the calling session cannot read.
func (s *State) hideTemporary() { s.hidden.temporary, s.hidden.session = true, s.Temporary }

// hideForbidden hides the split keys that the role may not read. If unlisted is set, it also hides the relations on
// which the role has no privilege at all.
func (s *State) hideForbidden(unlisted bool) {
	if access := s.Meta.AccessOf(s.Role); !access.Superuser {
		s.hidden.access, s.hidden.unlisted = &access, unlisted
	}
}

func (h *hidden) ofOtherSession(owner *catalog.Temporary) bool {
	return h.temporary && owner != nil && (h.session == nil || *owner != *h.session)
}

func (h *hidden) relation(t *catalog.Table) bool {
	return h.ofOtherSession(t.Temporary) || h.unlisted && !h.access.Sees(t)
}

func (h *hidden) sequence(q *metastore.SequenceState) bool {
	return h.ofOtherSession(q.Temporary) || h.unlisted && !h.access.Owns(q.ACL) && h.access.Held(privilege.Sequence, q.ACL) == 0
}

func (h *hidden) masked(t *catalog.Table) *catalog.Table {
	if h.access == nil {
		return t
	}
	return h.access.WithoutHiddenSplits(t)
}

// relationOf returns a table or view as the session sees it, or nil. It need not be selected.
func (s *State) relationOf(id catalog.TableID) *catalog.Table {
	if t := s.Meta.Relation(id); t != nil && !s.hidden.relation(t) {
		return s.hidden.masked(t)
	}
	return nil
}

// hidesRows reports whether policies may hide rows of a table from the role.
func hidesRows(s *State, t *catalog.Table) bool {
	return access.MayHideRows(t) && s.Meta.AccessOf(s.Role).HidesRows(t)
}

// setSize sets the columns row_count and bytes, unless they may count rows that policies hide from the role.
func (r *rows) setSize(s *State, t *catalog.Table, count, bytes uint64) {
	if !hidesRows(s, t) && t.StateOf == 0 {
		r.set("row_count", count).set("bytes", bytes)
	}
}
