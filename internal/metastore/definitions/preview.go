package definitions

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/sequences"
	"skein/internal/metastore/tableset"
)

func init() {
	register(previewChanges)
}

func previewChanges(s *Set, r *metastore.PreviewChanges) metastore.Answer {
	preview := &metastore.Preview{StoredKeys: map[catalog.TableID][]catalog.ForeignKey{}}
	if n := len(r.Changes); n > 0 && r.Changes[n-1].NeedsID() {
		preview.ViewID, r.Changes[n-1].ViewID = s.Counters.NextTable, s.Counters.NextTable
		s.Counters.NextTable++
	}
	after := s.host.Fork()
	if answer := after.ApplyChanges(r.Changes); answer.Rejected != nil {
		return answer
	}
	objects := metastore.Diff(s.objects.all(), after.objects.all(), func(o *catalog.Object) catalog.ObjectID { return o.ID })
	preview.Objects, preview.DroppedObjects = objects.Changed, objects.Dropped
	if s.host.Compatibility().Open(compat.TransactionalDefinitions) {
		previewOthers(s, after, preview)
		for _, q := range s.sequences.all() {
			if n := len(r.Changes); n > 0 && r.Changes[n-1].Restarts(q.ID) {
				preview.Unmoved = append(preview.Unmoved, &sequences.Move{ID: q.ID, FromLast: q.Last, FromCalled: q.Called, Last: q.Last, Called: q.Called})
			}
		}
	}
	visible := func(r *tableset.Record) bool { return !r.Hidden }
	for _, id := range after.tables.Relations(visible) {
		if t := after.tables.Relation(id); t != s.tables.Relation(id) {
			changed := *t
			changed.Tablets = nil
			if stored := s.tables.Stored(id); stored != nil {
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
	preview.Dropped = slices.DeleteFunc(s.tables.Relations(visible), func(id catalog.TableID) bool { return after.tables.Relation(id) != nil })
	answer := s.Accepted(nil)
	answer.Preview = preview
	return answer
}

// previewOthers records how the schemas, sequences and roles of after differ from those of s.
func previewOthers(s, after *Set, p *metastore.Preview) {
	p.Schemas = metastore.Diff(s.schemas.all(), after.schemas.all(), func(c metastore.Schema) string { return c.Name })
	for _, schema := range p.Schemas.Changed {
		if stored, ok := s.schemas.byName[schema.Name]; ok && stored.ID != schema.ID {
			p.ReplacedSchemas = append(p.ReplacedSchemas, stored.ID)
		}
	}
	p.Sequences = metastore.Diff(s.sequences.all(), after.sequences.all(), func(q *metastore.SequenceState) catalog.SequenceID { return q.ID })
	p.Users = metastore.Diff(s.roles.list(), after.roles.list(), func(u metastore.User) string { return u.Name })
	for i := range p.Users.Changed {
		p.Users.Changed[i].PasswordHash = ""
	}
	p.Comments = map[string]string{}
	for _, comments := range []map[string]string{s.schemas.comments, after.schemas.comments} {
		for name := range comments {
			if text := after.schemas.comments[name]; text != s.schemas.comments[name] {
				p.Comments[name] = text
			}
		}
	}
}
