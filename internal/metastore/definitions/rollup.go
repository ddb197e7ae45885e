package definitions

import (
	"slices"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/proto/staging"
	"skein/sqlstate"
)

// checkCascade refuses a DROP ... CASCADE that would also drop a rollup with frozen periods, whose rows cannot be computed
// again. The statement may drop a rollup that it names, or whose schema it names. For any other, spareRollups decides by the
// owners of the rollup and of the named object on which it depends.
func checkCascade(s *Set, dropping []ref) *sqlstate.Error {
	named := withMembers(s, dropping...)
	if frozenDependents(s, named, named) == nil {
		return nil
	}
	for _, o := range s.entries(nil) {
		if !slices.Contains(named, o.ref) {
			continue
		}
		if err := spareRollups(s, o.acl, frozenDependents(s, withMembers(s, o.ref), named)); err != nil {
			return err
		}
	}
	return nil
}

// withMembers returns some objects, and the members of the schemas among them.
func withMembers(s *Set, refs ...ref) []ref {
	all := slices.Clone(refs)
	for _, r := range refs {
		if r.kind == schemaKind {
			all = append(all, members(s, r.name)...)
		}
	}
	return all
}

// frozenDependents returns the rollups with frozen periods that are dropped with some objects, apart from the named ones.
func frozenDependents(s *Set, dropping, named []ref) (rollups []*catalog.Table) {
	for _, id := range idsOf[catalog.TableID](relationKind, s.withDependents(dropping...)) {
		t := s.tables.Relation(id)
		isFrozen := t != nil && t.HasFrozenPeriods() && !staging.IsSchema(t.Schema)
		if isFrozen && !slices.Contains(named, relationRef(id)) {
			rollups = append(rollups, t)
		}
	}
	return rollups
}

// spareRollups refuses to drop rollups with an object, because UNDROP cannot bring their frozen periods back. A mere
// reader must not pin the object, so a rollup is spared only if one of the two owners has the privileges of the other.
func spareRollups(s *Set, object *privilege.ACL, rollups []*catalog.Table) *sqlstate.Error {
	for _, t := range rollups {
		if s.roles.actor(object.OwnerName()).Owns(t.ACL) || s.roles.actor(t.ACL.OwnerName()).Owns(object) {
			return sqlstate.New(sqlstate.DependentObjects, "CASCADE does not drop %s, because it has frozen periods", s.describe(relationRef(t.ID))).
				WithHint("Copy the rows that you need into a table, and drop the view by its name.")
		}
	}
	return nil
}
