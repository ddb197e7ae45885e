package metastore

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"skein/catalog"
)

// overlay applies the previews of one transaction to snapshots. It derives each result from the last one, so a statement
// does not pay for the earlier ones. Access rights stay as committed, so that an open transaction does not escape a REVOKE.
type overlay struct {
	moves atomic.Uint64 // counts the updates of all Positions

	mu sync.Mutex
	// The arguments and the result of the last call.
	preview           *Preview
	committed, result *MetaSnapshot
	movesSeen         uint64

	tables, views overlaid[*catalog.Table, catalog.TableID]
	hidden        overlaid[HiddenTable, catalog.TableID]
	objects       overlaid[*catalog.Object, catalog.ObjectID]
	sequences     overlaid[*SequenceState, catalog.SequenceID]
	schemas       overlaid[Schema, string]
	users         overlaid[User, string]
	contested     []*catalog.Table // see shadowRivals
}

func (o *overlay) apply(p *Preview, s *MetaSnapshot) *MetaSnapshot {
	o.mu.Lock()
	defer o.mu.Unlock()
	moves := o.moves.Load()
	if o.preview == p && o.committed == s && o.movesSeen == moves {
		return o.result
	}
	out := *s
	put := o.applyRelations(p, s, &out)
	var moved []catalog.SequenceID
	if moves != o.movesSeen {
		for _, q := range o.sequences.list {
			if own := p.Positions[q.ID]; own != nil && own.MoveFrom(q) != nil {
				moved = append(moved, q.ID)
			}
		}
	}
	out.Sequences, _ = reapply(&o.sequences, sequenceList.Order, s.Sequences, p.Sequences, moved, p.mergeSequence)
	out.Objects, _ = reapply(&o.objects, objectList.Order, s.Objects, p.objects(), nil, mergeObject)
	out.Schemas, _ = reapply(&o.schemas, schemaList.Order, s.Schemas, p.Schemas, nil, p.mergeSchema)
	out.Users, _ = reapply(&o.users, userList, s.Users, p.Users, nil, mergeUser)
	if p.DropsInitialSchema {
		out.Policy = s.Policy.OrInitial().WithoutInitialSchema()
	}
	out.Comments = p.comments(s)
	Index(&out, cmp.Or(o.result, s))
	o.contested = shadowRivals(p, &out, append(put, o.contested...))
	o.preview, o.committed, o.result, o.movesSeen = p, s, &out, moves
	return &out
}

// applyRelations sets the tables and views of out, and returns those that the last result lacks.
func (o *overlay) applyRelations(p *Preview, s, out *MetaSnapshot) []*catalog.Table {
	last := cmp.Or(o.preview, &Preview{})
	stale := append(differingKeys(hiddenList.Order, cmp.Or(o.committed, s).Hidden, s.Hidden), differingKeys(keyOrder[catalog.TableID](), last.Drafts, p.Drafts)...)
	for id, original := range p.originals {
		was, _ := cmp.Or(o.committed, s).Table(original)
		if now, _ := s.Table(original); now != was {
			stale = append(stale, id)
		}
	}
	var tables, views []*catalog.Table
	out.Tables, tables = reapply(&o.tables, relationList.Order, s.Tables, p.relations(), stale, func(changed, _ *catalog.Table) *catalog.Table {
		stored, ok := s.Table(changed.ID)
		if !ok {
			return nil
		}
		t := p.Table(stored)
		if original, ok := s.Table(p.originals[t.ID]); ok && t != stored { // A rewrite keeps the ids of the columns.
			t.ACL = original.ACL
		}
		return t
	})
	out.Views, views = reapply(&o.views, relationList.Order, s.Views, p.relations(), nil, mergeView)

	// The tables that the transaction has created are no longer hidden from it.
	touched := differingKeys(relationList.Order, last.Relations, p.Relations)
	own := slices.DeleteFunc(slices.Clone(touched), func(id catalog.TableID) bool { return !p.Has(id) })
	shown := Difference[HiddenTable, catalog.TableID]{Dropped: keyOrder[catalog.TableID]().Patch(o.hidden.difference.Dropped, touched, own)}
	out.Hidden, _ = reapply(&o.hidden, hiddenList.Order, s.Hidden, shown, nil, nil)
	return append(tables, views...)
}

// shadowRivals keeps a name for the transaction's relation after another session has given it to a rival. It
// checks the names of some relations, and returns the rivals.
func shadowRivals(p *Preview, s *MetaSnapshot, check []*catalog.Table) (rivals []*catalog.Table) {
	s.shadowed = map[catalog.TableID]bool{}
	for _, t := range check {
		term, same := nameTerm(byName, t.Schema, t.Name), func(other *catalog.Table) bool { return answersTo(s, other, t.Schema, t.Name) }
		for _, rival := range rivalsAmong(p, slices.Concat(relationList.all(s.Tables, s.by.tables, term, same), relationList.all(s.Views, s.by.views, term, same))) {
			s.shadowed[rival.ID], rivals = true, append(rivals, rival)
		}
	}
	return rivals
}

func rivalsAmong(p *Preview, namesakes []*catalog.Table) []*catalog.Table {
	if len(namesakes) < 2 {
		return nil
	}
	return slices.DeleteFunc(namesakes, func(t *catalog.Table) bool { return p.Has(t.ID) })
}

func mergeView(changed, committed *catalog.Table) *catalog.Table {
	if changed.Kind() != catalog.KindView {
		return nil
	}
	v := *changed
	if committed != nil {
		v.ACL = committed.ACL
	}
	return &v
}

func mergeObject(changed, committed *catalog.Object) *catalog.Object {
	o := *changed
	if committed != nil {
		o.ACL = committed.ACL
	}
	return &o
}

func (p *Preview) mergeSchema(changed, committed Schema) Schema {
	if committed.Name == "" || slices.Contains(p.ReplacedSchemas, committed.ID) {
		return changed
	}
	return committed // It may be one that another session has created since.
}

func (p *Preview) mergeSequence(changed, committed *SequenceState) *SequenceState {
	q := *changed
	if committed != nil {
		q.ACL, q.Version, q.Last, q.Called = committed.ACL, committed.Version, committed.Last, committed.Called
	}
	if own := p.Positions[q.ID]; own != nil {
		q.Last, q.Called = own.Now()
	}
	return &q
}

func mergeUser(changed, committed User) User {
	if changed.ID == committed.ID {
		changed.Superuser, changed.BypassRLS, changed.PasswordHash = committed.Superuser, committed.BypassRLS, committed.PasswordHash
	}
	return changed
}

func (p *Preview) comments(s *MetaSnapshot) map[string]string {
	if len(p.Comments) == 0 {
		return s.Comments
	}
	all := map[string]string{}
	maps.Copy(all, s.Comments)
	maps.Copy(all, p.Comments)
	maps.DeleteFunc(all, func(_, text string) bool { return text == "" })
	return all
}
