package meta

import (
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/base/retention"
	"skein/sqlstate"
)

// Commands about transactions that create, drop or rename relations. Each answers a TableReply.
const (
	CmdPreviewChanges     = "preview_changes"     // PreviewChanges
	CmdCommitTransaction  = "commit_transaction"  // CommitTransaction
	CmdResolveTransaction = "resolve_transaction" // ResolveTransaction
)

func init() {
	register(CmdPreviewChanges, remote|format4, (*State).previewChanges)
	register(CmdCommitTransaction, remote|format4, (*State).commitTransaction)
	register(CmdResolveTransaction, remote|format4, (*State).resolveTransaction)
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
}

// ResolveTransaction asks for the outcome of a transaction, and aborts it if there is none.
type ResolveTransaction struct {
	RequestID string `json:"request_id"`
	Txn       string `json:"txn"`
}

// outcome is the commit timestamp of a transaction, or 0 if it was aborted.
type outcome struct {
	Txn       string `json:"txn"`
	Timestamp uint64 `json:"timestamp"`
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
	if o, known := s.outcomeOf(r.RequestID); known && o.Timestamp == 0 {
		return rejected(sqlstate.New(sqlstate.SerializationFailure, "the transaction was aborted before it could commit").WithHint("Run the transaction again."))
	} else if known {
		return s.accepted(nil)
	}
	if answer := s.fork().applyChanges(r.Changes); answer.Rejected != nil {
		return answer
	}
	if r.Timestamp != 0 {
		s.recordOutcome(outcome{r.RequestID, r.Timestamp})
	}
	return s.applyChanges(r.Changes)
}

func (s *State) resolveTransaction(r *ResolveTransaction) response {
	o, known := s.outcomeOf(r.Txn)
	if !known {
		s.recordOutcome(outcome{Txn: r.Txn})
	}
	answer := s.accepted(nil)
	answer.Timestamp = o.Timestamp
	return answer
}

func (s *State) outcomeOf(txn string) (outcome, bool) {
	if at := slices.IndexFunc(s.outcomes, func(o outcome) bool { return o.Txn == txn }); at >= 0 {
		return s.outcomes[at], true
	}
	return outcome{}, false
}

func (s *State) recordOutcome(o outcome) {
	s.write(recordOutcome, s.counters.NextOutcome, o)
	s.counters.NextOutcome++
	if s.outcomes = append(s.outcomes, o); len(s.outcomes) > retention.MetaOutcomes {
		s.erase(recordOutcome, s.counters.NextOutcome-uint64(len(s.outcomes)))
		s.outcomes = s.outcomes[1:]
	}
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
	f.jobs = jobSet{f.journal, maps.Clone(s.jobs.byID), maps.Clone(s.jobs.moves), maps.Clone(s.jobs.repairs)}
	f.sequences, f.schemas = maps.Clone(s.sequences), maps.Clone(s.schemas)
	return &f
}
