package backup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// plan decides what the restore creates and replaces, given what is excluded and skipped. Skipping
// spreads to the views on a relation, and to what its old version in the target depends on.
func (r *restore) plan() (err error) {
	decisions := func() int {
		return len(r.excluded) + len(r.skipped) + len(r.creates) + len(r.superseded) + len(r.displaced)
	}
	for before := -1; before != decisions(); {
		before = decisions()
		r.selection, err = r.selectObjects()
		if err == nil {
			err = r.checkViewSources()
		}
		if err == nil && before == decisions() {
			err = cmp.Or(r.checkPolicies(), r.findReplaced())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkViewSources leaves out the views and functions whose sources are left out. It fails if one reads
// another relation that neither the selection nor the target provides.
func (r *restore) checkViewSources() error {
	for _, id := range r.queries {
		query, _ := definitionOf(r.source, id)
		for _, needed := range needs(r.source, id) {
			lack := ""
			for _, read := range query.Sources {
				if read.Table == needed && r.source.Relation(needed) != nil && r.placed[needed] == nil && lack == "" {
					_, lack = r.inTarget(read)
				}
			}
			switch {
			case r.skipped[needed] != "":
				r.skipped[id] = "it reads " + memberName(r.source, needed)
			case r.excluded[needed] && (lack != "" || r.source.Relation(needed) == nil):
				r.excluded[id] = true
				r.note("%s is left out, because it reads %s", describedMember(r.source, id), memberName(r.source, needed))
			case lack == "":
				continue
			default:
				return sqlstate.New(sqlstate.UndefinedTable, "nothing was restored, because %s reads %s, %s", describedMember(r.source, id), memberName(r.source, needed), lack).
					WithHint("Name that with --table too.")
			}
			break
		}
	}
	return nil
}

// inTarget returns a view's source with the column ids of the target's relation of the same name. lack describes what
// is missing in the target, or is "".
func (r *restore) inTarget(read catalog.ViewSource) (_ catalog.ViewSource, lack string) {
	stored := r.source.Relation(read.Table)
	now := relationNamed(r.target, stored.Schema, stored.Name)
	if now == nil {
		return read, "which the cluster lacks"
	}
	read.Columns = slices.Clone(read.Columns)
	for i := range read.Columns {
		c, name := &read.Columns[i], ""
		if at := c.Ordinal(stored); at >= 0 {
			name = stored.Columns[at].Name
		}
		at := now.Column(name)
		if c.Used() && (at < 0 || catalog.TypeName(now.Columns[at].Type) != c.Type) {
			return read, fmt.Sprintf("which has no column %q of type %s in the cluster", name, c.Type)
		}
		c.ID = 0
		if at >= 0 {
			c.ID = now.ColumnID(at)
		}
	}
	return read, ""
}

// findReplaced finds the target's objects that have the names of selected ones. It fails if they may not be dropped.
func (r *restore) findReplaced() error {
	r.old, r.oldObjects = nil, nil
	replacement := map[catalog.TableID]catalog.TableID{} // from the target's ids to the backup's
	var taken []string
	for _, t := range slices.Concat(r.tables, r.views) {
		if existing := relationNamed(r.target, t.Schema, t.Name); existing != nil {
			r.old, taken, replacement[existing.ID] = append(r.old, existing), append(taken, existing.QualifiedName()), t.ID
		}
	}
	for _, o := range r.objects {
		if existing := conflictingObject(r.target, o, cmp.Or(r.Into, o.Schema)); existing != nil && !r.displaced[catalog.TableID(existing.ID)] {
			r.oldObjects, taken = append(r.oldObjects, existing), append(taken, existing.String())
			replacement[catalog.TableID(existing.ID)] = catalog.TableID(o.ID)
		}
	}
	notes := addSuperseded(r, replacement)
	r.clearing = planClearing(r, replacement)
	r.clearing.notes, taken = append(notes, r.clearing.notes...), append(taken, r.clearing.blocking...)
	for _, q := range r.sequences {
		if existing := namesake(r, q); existing != nil && !r.shared[q.ID] {
			taken = append(taken, existing.QualifiedName())
		}
	}
	if len(taken) > 0 && !r.Replace {
		return sqlstate.New(sqlstate.DuplicateTable, "nothing was restored, because the cluster already has %s", firstNames(taken)).
			WithHint("Overwrite with --replace, or restore single tables beside them with --table and --into.")
	}
	if err := checkFrozenPeriods(r, replacement); err != nil {
		return err
	}
	r.outsideUsers = findSequenceUsers(slices.DeleteFunc(slices.Clone(r.target.Tables), func(t *catalog.Table) bool { return replacement[t.ID] != 0 }))
	return r.checkDependents(replacement)
}

// addSuperseded adds the superseded members to what is replaced, and returns a note for each.
func addSuperseded(r *restore, replacement map[catalog.TableID]catalog.TableID) (notes []string) {
	for _, id := range slices.Sorted(maps.Keys(r.superseded)) {
		by := formerSelf(r, id)
		if by == 0 { // It has been skipped since.
			continue
		}
		replacement[id] = by
		if r.target.Relation(id) != nil {
			r.old = append(r.old, r.target.Relation(id))
		} else {
			r.oldObjects = append(r.oldObjects, r.target.Object(catalog.ObjectID(id)))
		}
		notes = append(notes, fmt.Sprintf("%s is replaced by %s, as it was called before",
			describedMember(r.target, id), memberName(r.source, by)))
	}
	return notes
}

// resolveRename tries to resolve a conflict in which a member that was renamed or moved after the backup depends on one
// that is replaced. A query gives way to its restored version. A table stays, with the functions and types that it needs.
func resolveRename(r *restore, stays, needed catalog.TableID) bool {
	t, o := r.target.Relation(stays), r.target.Object(catalog.ObjectID(stays))
	renamed, isQuery := formerSelf(r, stays) != 0 && !r.displaced[stays], t != nil && t.View != nil || o != nil && o.Function != nil
	neededObject := r.target.Object(catalog.ObjectID(needed)) != nil && !r.superseded[needed]
	switch {
	case renamed && isQuery:
		r.superseded[stays] = true
	case (renamed || r.displaced[stays]) && neededObject:
		r.displaced[needed] = true
	default:
		return false
	}
	return true
}

// checkDependents fails if a member of the target stays and depends on one that is replaced.
func (r *restore) checkDependents(replacement map[catalog.TableID]catalog.TableID) error {
	spared := map[catalog.TableID]bool{} // the old versions of what is skipped
	for id := range r.skipped {
		if t, o := r.source.Relation(id), r.source.Object(catalog.ObjectID(id)); t != nil {
			if t = relationNamed(r.target, cmp.Or(r.Into, t.Schema), t.Name); t != nil {
				spared[t.ID] = true
			}
		} else if o = conflictingObject(r.target, o, cmp.Or(r.Into, o.Schema)); o != nil {
			spared[catalog.TableID(o.ID)] = true
		}
	}
	var dependents []string
	owners := findSequenceOwners(r.target)
	for _, id := range members(r.target) {
		all := dependencies(r.target, owners, id)
		blocks := replacement[id] == 0 && slices.ContainsFunc(all, func(needed catalog.TableID) bool { return replacement[needed] != 0 })
		if t := r.target.Relation(id); t != nil && blocks && formerSelf(r, id) != 0 {
			all = append(needs(r.target, id), ruleNeeds(r.clearing.detach(t), owners)...)
		}
		for _, needed := range all {
			by := replacement[needed]
			switch o := r.source.Object(catalog.ObjectID(by)); {
			case by == 0 || replacement[id] != 0:
			case r.reconcile(id, needed, by) || resolveRename(r, id, needed):
				return nil // The caller plans again.
			case spared[id] && (o == nil || o.Function != nil):
				r.skipped[by] = fmt.Sprintf("it cannot be replaced, because the cluster's %s stays and depends on it", describedMember(r.target, id))
			default:
				dependents = append(dependents, memberName(r.target, id))
			}
		}
	}
	if len(dependents) > 0 {
		return sqlstate.New(sqlstate.DependentObjects, "nothing was restored, because what would be replaced is used by %s", firstNames(slices.Compact(dependents))).
			WithHint("Restore those too, drop their dependency, or restore beside them with --table and --into.")
	}
	return nil
}

// dependencies lists the members that cannot be dropped while one exists.
func dependencies(c *metastore.MetaSnapshot, owners sequenceOwners, id catalog.TableID) []catalog.TableID {
	ids, t := needs(c, id), c.Relation(id)
	if t == nil {
		return ids
	}
	return append(ids, ruleNeeds(t, owners)...)
}

// ruleNeeds lists the members that the policies, defaults and foreign keys of a relation name.
func ruleNeeds(t *catalog.Table, owners sequenceOwners) []catalog.TableID {
	ids := slices.Concat(policyNeeds(t), defaultNeeds(t))
	for _, key := range t.ForeignKeys {
		ids = append(ids, key.Parent)
	}
	return append(ids, owners[t.ID]...)
}
