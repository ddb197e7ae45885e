package meta

import (
	"maps"
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

// Commands about transactions that create, drop or rename relations. Each answers a TableReply.
const (
	CmdPreviewChanges    = "preview_changes"    // PreviewChanges
	CmdCommitTransaction = "commit_transaction" // CommitTransaction
)

func init() {
	register(CmdPreviewChanges, remote|format4, (*State).previewChanges)
	register(CmdCommitTransaction, remote|format4, (*State).commitTransaction)
}

// CatalogChange is one step of a transaction. Exactly one of its requests is set.
type CatalogChange struct {
	Publish *PublishTable  `json:"publish,omitempty"`
	Drop    *DropRelations `json:"drop,omitempty"`
	Rename  *AlterTable    `json:"rename,omitempty"`
	View    *CreateView    `json:"view,omitempty"`
	Access  *ChangeAccess  `json:"access,omitempty"`
	// ViewID is the id that a Preview has reserved for View.
	ViewID catalog.TableID `json:"view_id,omitempty"`
}

// PreviewChanges checks changes without making them. If the last one creates a view, it
// reserves an id for that.
type PreviewChanges struct {
	RequestID string          `json:"request_id"`
	Changes   []CatalogChange `json:"changes"`
}

// Preview is the effect of changes on the visible relations.
type Preview struct {
	Relations []*catalog.Table  `json:"relations,omitempty"` // new or changed, without tablets
	Dropped   []catalog.TableID `json:"dropped,omitempty"`
	ViewID    catalog.TableID   `json:"view_id,omitempty"`
}

// CommitTransaction makes all changes or none. It is the commit point of the transaction
// whose id is RequestID. Tablets that have prepared it commit at Timestamp, which is 0 if
// there are none.
type CommitTransaction struct {
	RequestID string          `json:"request_id"`
	Changes   []CatalogChange `json:"changes"`
	Timestamp uint64          `json:"timestamp,omitempty"`
	// Participants are those tablets. The meta group keeps a CommitRecord for them.
	Participants []catalog.TabletID `json:"participants,omitempty"`
	// Since is a timestamp from before they were prepared. If the meta group has evicted an
	// outcome of that time or later, it answers 40003 instead of committing.
	Since uint64 `json:"since,omitempty"`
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
			t := *stored
			t.Schema, t.Name, t.View = r.Schema, r.Name, r.View
			out.Tables = append(out.Tables, &t)
		}
	}
	replaced := func(t *catalog.Table) bool { return p.Has(t.ID) || slices.Contains(p.Dropped, t.ID) }
	out.Tables = append(out.Tables, slices.DeleteFunc(slices.Clone(s.Tables), replaced)...)
	out.Views = append(out.Views, slices.DeleteFunc(slices.Clone(s.Views), replaced)...)
	return &out
}

// Has reports whether a relation is new or changed.
func (p *Preview) Has(id catalog.TableID) bool {
	return slices.ContainsFunc(p.Relations, func(t *catalog.Table) bool { return t.ID == id })
}

func (s *State) previewChanges(r *PreviewChanges) response {
	preview := &Preview{}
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
			preview.Relations = append(preview.Relations, &changed)
		}
	}
	preview.Dropped = slices.DeleteFunc(s.tables.relations(visible), func(id catalog.TableID) bool { return after.tables.relation(id) != nil })
	answer := s.accepted(nil)
	answer.Preview = preview
	return answer
}

func (s *State) commitTransaction(r *CommitTransaction) response {
	if answer, decided := s.decided(r); decided {
		return answer
	}
	if answer := s.fork().applyChanges(r.Changes); answer.Rejected != nil {
		return answer
	}
	s.recordCommit(r)
	return s.applyChanges(r.Changes)
}

// applyChanges makes changes in order, up to the first that is rejected.
func (s *State) applyChanges(changes []CatalogChange) response {
	for _, c := range changes {
		answer := rejected(sqlstate.New(sqlstate.InvalidParameter, "a transaction can only create, drop and rename relations, and change privileges"))
		switch {
		case c.Publish != nil:
			answer = s.publishTable(c.Publish)
		case c.Access != nil:
			answer = s.changeAccess(c.Access)
		case c.Drop != nil:
			answer = s.dropRelations(c.Drop)
		case c.Rename != nil && c.Rename.OnlyRenames():
			answer = s.alterTable(c.Rename)
		case c.View != nil && c.ViewID != 0 && c.ViewID < s.counters.NextTable && s.tables.byID[c.ViewID] == nil && s.tables.views[c.ViewID] == nil:
			next := s.counters.NextTable
			s.counters.NextTable = c.ViewID
			answer = s.createView(c.View)
			s.counters.NextTable = next
		}
		if answer.Rejected != nil {
			return answer
		}
	}
	return s.accepted(nil)
}

// OnlyRenames reports whether the request changes nothing but the name or the schema.
func (r *AlterTable) OnlyRenames() bool {
	return r.Definition == nil && !slices.ContainsFunc(r.Actions, func(a AlterAction) bool { return a.Kind != AlterRenameTable && a.Kind != AlterSetSchema })
}

// fork returns a state in which applyChanges can run without affecting s.
func (s *State) fork() *State {
	f := *s
	f.journal = &journal{counters: s.counters, dirty: map[string][]byte{}}
	f.tables = tableSet{f.journal, maps.Clone(s.tables.byID), maps.Clone(s.tables.names), maps.Clone(s.tables.views), maps.Clone(s.tables.successors)}
	f.jobs = s.jobs.Clone(jobHost{&f})
	f.sequences, f.schemas = maps.Clone(s.sequences), maps.Clone(s.schemas)
	f.dropped = maps.Clone(s.dropped)
	return &f
}
