package definitions

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
)

func init() {
	register(func(s *Set, r *metastore.RenameSchema) metastore.Answer {
		if answer := s.TryChanges([]metastore.CatalogChange{{RenameSchema: r}}); answer.Rejected != nil {
			return answer
		}
		return renameSchema(s, r)
	})
}

// renameSchema moves each member of a schema as SET SCHEMA does, so everything that follows such a move follows the
// rename too. Hidden tables stay behind, and cannot be published. It may fail after a change, so it must be tried on a fork.
func renameSchema(s *Set, r *metastore.RenameSchema) metastore.Answer {
	schema, created := s.schemas.byName.Lookup(r.Name)
	switch {
	case !hasSchema(s, r.Name):
		return metastore.Reject(undefinedSchema(r.Name))
	case created && r.ID != 0 && schema.ID != r.ID:
		return metastore.Reject(replacedSchema(r.Name))
	}
	if err := checkSchemaName(s, r.NewName); err != nil {
		return metastore.Reject(err)
	}
	s.Counters.Version++
	moveSchemaRecord(s, r.Name, r.NewName)
	inside, sequences := members(s, r.Name), s.sequences.byID.Find(tableset.InSchema(r.Name))
	for _, id := range idsOf[catalog.ObjectID](objectKind, inside) {
		o := *s.objects.get(id)
		o.Schema = r.NewName
		if answer := defineObject(s, &metastore.DefineObject{Object: o}); answer.Rejected != nil {
			return answer
		}
	}
	move := []metastore.AlterAction{{Kind: metastore.AlterSetSchema, NewName: r.NewName}}
	for _, id := range idsOf[catalog.TableID](relationKind, inside) {
		if answer := alterAlone(s, &metastore.AlterTable{ID: id, Actions: move}); answer.Rejected != nil {
			return answer
		}
	}
	for _, q := range s.sequences.byID.Find(tableset.InSchema(r.Name)) { // The others have moved with their tables.
		moved := *q
		moved.Schema = r.NewName
		s.sequences.store(moved)
	}
	moveRetired(s, r.Name, r.NewName)
	change := movedSequences(s, sequences)
	change.from, change.to = r.Name, r.NewName
	rewriteConstants(s, change)
	return s.Accepted(nil)
}

// moveSchemaRecord renames a schema with its owner, grants, default privileges and comment. The initial schema becomes a
// created one.
func moveSchemaRecord(s *Set, from, to string) {
	schema, policy := s.schemas.byName.Get(from), s.roles.policy.OrInitial()
	comment := metastore.PostgresSchemaComment(&metastore.MetaSnapshot{Comments: s.schemas.comments, Policy: policy}, from)
	if isInitialSchema(s, from) {
		s.Counters.NextSchema++
		schema, policy = metastore.Schema{ID: s.Counters.NextSchema, ACL: policy.DefaultSchema}, policy.WithoutInitialSchema()
		s.roles.setPolicy(policy)
	} else {
		s.schemas.byName.Delete(from)
	}
	schema.Name = to
	s.schemas.put(schema)
	s.schemas.setComment(from, "")
	s.schemas.setComment(to, comment)

	inSchema := func(d privilege.Default) bool { return d.Schema == from }
	if !slices.ContainsFunc(policy.Defaults, inSchema) {
		return
	}
	renamed := *policy
	renamed.Defaults = slices.Clone(policy.Defaults)
	for i, d := range renamed.Defaults {
		if inSchema(d) {
			renamed.Defaults[i].Schema = to
		}
	}
	s.roles.setPolicy(&renamed)
}

// moveRetired lets UNDROP find the dropped tables of a schema under its new name. Their history keeps the old one.
func moveRetired(s *Set, from, to string) {
	for _, old := range s.tables.Retired() {
		if old.Table.Schema == from && old.Public().CanUndrop() {
			s.tables.Amend(old, func(r *tableset.Record) {
				r.Table.Schema, r.History = to, old.History.Superseded(old.Table, old.Retired.At)
			})
			s.HistoryGrew = true
		}
	}
}
