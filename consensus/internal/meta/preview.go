package meta

import (
	"cmp"
	"reflect"
	"slices"

	"skein/catalog"
)

// PreviewChanges checks changes without making them. If the last one creates a view, it
// reserves an id for that.
type PreviewChanges struct {
	RequestID string          `json:"request_id"`
	Changes   []CatalogChange `json:"changes"`
}

// Preview is the effect of changes on the visible relations.
type Preview struct {
	// Relations are new or changed. They have no tablets, and their stored versions.
	Relations []*catalog.Table `json:"relations,omitempty"`
	// StoredKeys has their foreign keys before the changes.
	StoredKeys map[catalog.TableID][]catalog.ForeignKey `json:"stored_keys,omitempty"`
	// Drafts are those among them that the transaction has locked or altered.
	Drafts  []catalog.TableID `json:"drafts,omitempty"`
	Dropped []catalog.TableID `json:"dropped,omitempty"`
	ViewID  catalog.TableID   `json:"view_id,omitempty"`
}

// Apply returns a copy of a snapshot in which the changes are made. Its tables keep their
// versions and tablets, so workers accept plans over them. Relations keep their committed
// ACLs, so an open transaction does not escape a REVOKE. A nil Preview returns s.
func (p *Preview) Apply(s *MetaSnapshot) *MetaSnapshot {
	if p == nil {
		return s
	}
	out := *s
	out.Tables, out.Views = nil, nil
	for _, r := range p.Relations {
		if r.Kind() == catalog.KindView {
			v := *r
			if stored := s.Relation(r.ID); stored != nil {
				v.ACL = stored.ACL
			}
			out.Views = append(out.Views, &v)
		} else if stored, ok := s.Table(r.ID); ok {
			out.Tables = append(out.Tables, p.Table(stored))
		}
	}
	replaced := func(t *catalog.Table) bool { return p.Has(t.ID) || slices.Contains(p.Dropped, t.ID) }
	out.Tables = append(out.Tables, slices.DeleteFunc(slices.Clone(s.Tables), replaced)...)
	out.Views = append(out.Views, slices.DeleteFunc(slices.Clone(s.Views), replaced)...)
	// The tables that the transaction has created are no longer hidden from it.
	out.Hidden = slices.DeleteFunc(slices.Clone(s.Hidden), func(h HiddenTable) bool { return p.Has(h.Table.ID) })
	return &out
}

// Table returns a stored table with the changes. A nil Preview returns stored.
func (p *Preview) Table(stored *catalog.Table) *catalog.Table {
	if p == nil || !p.Has(stored.ID) {
		return stored
	}
	t := *p.Relations[slices.IndexFunc(p.Relations, func(r *catalog.Table) bool { return r.ID == stored.ID })]
	if t.Draft = slices.Contains(p.Drafts, t.ID); t.Draft {
		t.ACL, t.Defined = stored.ACL, stored.Defined
		return t.Over(stored)
	}
	changed := *stored
	changed.Schema, changed.Name, changed.View = t.Schema, t.Name, t.View
	if t.Version == stored.Version { // Comments change without it.
		changed.Comment, changed.KeyComment, changed.Columns, changed.Checks, changed.Indexes = t.Comment, t.KeyComment, t.Columns, t.Checks, t.Indexes
	}
	// Foreign keys follow their parents without it, also those that another session changes.
	if t.Version == stored.Version && slices.EqualFunc(p.StoredKeys[t.ID], stored.ForeignKeys, func(a, b catalog.ForeignKey) bool { return reflect.DeepEqual(a, b) }) {
		changed.ForeignKeys = t.ForeignKeys
	}
	return &changed
}

// Has reports whether a relation is new or changed.
func (p *Preview) Has(id catalog.TableID) bool {
	return slices.ContainsFunc(p.Relations, func(t *catalog.Table) bool { return t.ID == id })
}

func (s *State) previewChanges(r *PreviewChanges) response {
	preview := &Preview{StoredKeys: map[catalog.TableID][]catalog.ForeignKey{}}
	if n := len(r.Changes); n > 0 && r.Changes[n-1].View != nil {
		preview.ViewID, r.Changes[n-1].ViewID = s.counters.NextTable, s.counters.NextTable
		s.counters.NextTable++
	}
	after := s.fork()
	if answer := after.applyChanges(r.Changes); answer.Rejected != nil {
		return answer
	}
	visible := func(r *tableRecord) bool { return !r.Hidden }
	for _, id := range after.tables.relations(visible) {
		if t := after.tables.relation(id); t != s.tables.relation(id) {
			changed := *t
			changed.Tablets = nil
			if stored := s.tables.byID[id]; stored != nil {
				changed.Version, preview.StoredKeys[id] = stored.Table.Version, stored.Table.ForeignKeys
			}
			preview.Relations = append(preview.Relations, &changed)
		}
	}
	for _, c := range r.Changes {
		if c.Unlock != nil {
			preview.Drafts = append(preview.Drafts, c.Unlock.ID)
		} else if c.Alter != nil {
			preview.Drafts = append(preview.Drafts, cmp.Or(c.Copy, c.Alter.ID))
		}
	}
	preview.Drafts = slices.Compact(slices.Sorted(slices.Values(preview.Drafts)))
	preview.Dropped = slices.DeleteFunc(s.tables.relations(visible), func(id catalog.TableID) bool { return after.tables.relation(id) != nil })
	answer := s.accepted(nil)
	answer.Preview = preview
	return answer
}
