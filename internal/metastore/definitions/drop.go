package definitions

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/sqlstate"
)

func init() {
	register(dropRelations)
}

func dropRelations(s *Set, r *metastore.DropRelations) metastore.Answer {
	for _, id := range r.IDs {
		if err := s.tables.Relation(id).CheckMirror(r.Mirror); err != nil {
			return metastore.Reject(err)
		}
	}
	ids := slices.DeleteFunc(slices.Clone(r.IDs), func(id catalog.TableID) bool { return s.tables.Relation(id) == nil })
	if len(ids) < len(r.IDs) && !r.IfExists {
		return metastore.Reject(sqlstate.New(sqlstate.UndefinedTable, "another statement has dropped or replaced the relation"))
	}
	objects := slices.DeleteFunc(slices.Clone(r.Objects), func(id catalog.ObjectID) bool { return s.objects.get(id) == nil })
	if len(objects) < len(r.Objects) && !r.IfExists {
		return metastore.Reject(sqlstate.New(sqlstate.UndefinedObject, "another statement has dropped the function or type"))
	}
	return outcome(s, s.drop(append(refsOf(relationKind, ids...), refsOf(objectKind, objects...)...), r.Cascade))
}

// dropStage orders the kinds in a command that drops several.
type dropStage int

const (
	dropFirst dropStage = iota
	// dropLate is for objects that must still exist when a table is retired, such as the sequences of its defaults.
	dropLate
	// dropLast is for objects that contain others.
	dropLast
)

// byStage divides refs by the stages of their kinds, and keeps their order.
func (s *Set) byStage(refs []ref) (stages [dropLast + 1][]ref) {
	for _, r := range refs {
		stage := s.kinds[r.kind].stage()
		stages[stage] = append(stages[stage], r)
	}
	return stages
}

// drop atomically removes objects in a new metadata version.
func (s *Set) drop(dropping []ref, cascade bool) *sqlstate.Error {
	err := s.checkDrop(dropping, cascade)
	if err == nil && cascade {
		err = checkCascade(s, dropping)
	}
	if err != nil {
		return err
	}
	s.Counters.Version++
	s.cascade(dropping...)
	return nil
}

// checkDrop returns the first reason why some objects cannot be dropped together.
func (s *Set) checkDrop(dropping []ref, cascade bool) *sqlstate.Error {
	for _, k := range s.kinds {
		if err := k.checkDrop(s, dropping, cascade); err != nil {
			return err
		}
	}
	if cascade {
		return nil
	}
	dropping = slices.Concat(dropping, s.partRefs(dropping))
	gone := map[ref]bool{}
	for _, r := range dropping {
		gone[r] = true
	}
	for _, r := range dropping {
		for _, d := range s.dependents(r) {
			if !gone[d] {
				return sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because %s depends on it", s.describe(r), s.describe(d)).
					WithHint("Use DROP ... CASCADE to drop the dependent objects too.")
			}
		}
	}
	for _, k := range s.kinds {
		if err := k.restrict(dropping); err != nil {
			return err
		}
	}
	return nil
}

// cascade removes objects with their dependents and their parts. It checks nothing.
func (s *Set) cascade(dropping ...ref) {
	if len(dropping) == 0 {
		return
	}
	all := s.withDependents(dropping...)
	stages := s.byStage(all)
	s.remove(stages[dropFirst])
	s.cascade(s.partRefs(all)...)
	s.remove(stages[dropLate])
	s.remove(stages[dropLast])
}

func (s *Set) remove(dropping []ref) {
	for _, r := range dropping {
		s.kinds[r.kind].remove(s, r)
	}
}

func (s *Set) partRefs(of []ref) (refs []ref) {
	for _, part := range s.parts(of...) {
		refs = append(refs, part.ref)
	}
	return refs
}

// dependents returns the objects that need one, in a fixed order.
func (s *Set) dependents(of ref) (list []ref) {
	for _, k := range s.kinds {
		list = append(list, k.dependents(of)...)
	}
	return list
}

// withDependents returns some objects and all that depend on them, each once.
func (s *Set) withDependents(refs ...ref) (all []ref) {
	seen := map[ref]bool{}
	for queue := slices.Clone(refs); len(queue) > 0; queue = queue[1:] {
		if r := queue[0]; !seen[r] {
			seen[r], all = true, append(all, r)
			queue = append(queue, s.dependents(r)...)
		}
	}
	return all
}
