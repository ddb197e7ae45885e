package definitions

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/recordset"
	"skein/internal/metastore/sequences"
)

func init() {
	register(previewChanges)
}

func previewChanges(s *Set, r *metastore.PreviewChanges) metastore.Answer {
	var reserved catalog.TableID
	if n := len(r.Changes); n > 0 && r.Changes[n-1].NeedsID() {
		reserved, r.Changes[n-1].ViewID = s.Counters.NextTable, s.Counters.NextTable
		s.Counters.NextTable++
	}
	after := s.host.Fork()
	if answer := after.ApplyChanges(r.Changes); answer.Rejected != nil {
		return answer
	}
	answer := s.Accepted(nil)
	answer.Preview = previewOf(s, after, r.Changes)
	answer.Preview.ViewID = reserved
	return answer
}

// previewOf describes the records that some changes have written in a fork, where they differ from those of s.
func previewOf(s, after *Set, changes []metastore.CatalogChange) *metastore.Preview {
	p := &metastore.Preview{StoredKeys: map[catalog.TableID][]catalog.ForeignKey{}}
	objects := differenceOf(s.objects.byID, after.objects.byID)
	for _, o := range objects.Changed {
		p.Objects = append(p.Objects, o.Object)
	}
	p.DroppedObjects = objects.Dropped
	if s.host.Compatibility().Open(compat.TransactionalDefinitions) {
		previewOthers(s, after, p)
		if n := len(changes); n > 0 {
			for _, q := range s.sequences.byID.Select(metastore.Restarted(changes[n-1]), nil) {
				p.Unmoved = append(p.Unmoved, &sequences.Move{ID: q.ID, FromLast: q.Last, FromCalled: q.Called, Last: q.Last, Called: q.Called})
			}
		}
	}
	for _, c := range after.tables.Changes() {
		if c.Now == nil || c.Now.Hidden {
			if s.tables.Relation(c.Key) != nil {
				p.Dropped = append(p.Dropped, c.Key)
			}
		} else if c.Now.Table != s.tables.Relation(c.Key) {
			changed := *c.Now.Table
			changed.Tablets = nil
			if stored := s.tables.Stored(c.Key); stored != nil {
				changed.Version, p.StoredKeys[c.Key] = stored.Table.Version, stored.Table.ForeignKeys
			}
			p.Relations = append(p.Relations, &changed)
		}
	}
	for _, c := range changes {
		if c.Unlock != nil {
			p.Drafts = append(p.Drafts, c.Unlock.ID)
		} else if c.Alter != nil {
			p.Drafts = append(p.Drafts, cmp.Or(c.Copy, c.Alter.ID))
		}
	}
	p.Drafts = slices.Compact(slices.Sorted(slices.Values(p.Drafts)))
	return p
}

// differenceOf compares the records that have changed in a clone with the committed ones.
func differenceOf[K cmp.Ordered, V comparable](committed, clone *recordset.Set[K, V]) (d metastore.Difference[V, K]) {
	for _, c := range clone.Changes() {
		switch c.Now {
		case committed.Get(c.Key):
		case *new(V):
			d.Dropped = append(d.Dropped, c.Key)
		default:
			d.Changed = append(d.Changed, c.Now)
		}
	}
	return d
}

// previewOthers records how the schemas, sequences and roles of after differ from those of s.
func previewOthers(s, after *Set, p *metastore.Preview) {
	p.Schemas = differenceOf(s.schemas.byName, after.schemas.byName)
	for _, schema := range p.Schemas.Changed {
		if stored, ok := s.schemas.byName.Lookup(schema.Name); ok && stored.ID != schema.ID {
			p.ReplacedSchemas = append(p.ReplacedSchemas, stored.ID)
		}
	}
	p.DropsInitialSchema = isInitialSchema(s, catalog.DefaultSchema) && !isInitialSchema(after, catalog.DefaultSchema)
	p.Sequences = differenceOf(s.sequences.byID, after.sequences.byID)
	p.Users = differenceOf(s.roles.users, after.roles.users)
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
