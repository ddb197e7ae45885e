package backup

import (
	"cmp"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/consensus"
	"skein/sqlstate"
)

// plan decides what the restore creates and replaces, given what is excluded and skipped. Skipping
// spreads to the views on a relation, and to what its old version in the target depends on.
func (r *restore) plan() (err error) {
	for before := -1; before != len(r.excluded)+len(r.skipped); {
		before = len(r.excluded) + len(r.skipped)
		r.selection, err = selectObjects(r.manifest.Catalog, r.Options, func(id catalog.TableID) bool { return r.excluded[id] || r.skipped[id] != "" })
		if err == nil {
			err = r.checkViewSources()
		}
		if err == nil && before == len(r.excluded)+len(r.skipped) {
			err = r.findReplaced()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkViewSources leaves out the views whose sources are left out. It fails if a view reads
// another relation that neither the selection nor the target provides.
func (r *restore) checkViewSources() error {
	for _, v := range r.views {
		for _, read := range v.View.Sources {
			t := r.source.Relation(read.Table)
			if t == nil || r.placed[t.ID] != nil {
				continue
			}
			_, lack := r.inTarget(read)
			switch {
			case r.skipped[t.ID] != "":
				r.skipped[v.ID] = "it reads " + t.QualifiedName()
			case lack == "":
				continue
			case r.excluded[t.ID]:
				r.excluded[v.ID] = true
				r.note("%s is left out, because it reads %s", described(v), t.QualifiedName())
			default:
				return sqlstate.New(sqlstate.UndefinedTable, "nothing was restored, because %s reads %s, %s", described(v), t.QualifiedName(), lack).
					WithHint("Name that with --table too.")
			}
			break
		}
	}
	return nil
}

// inTarget returns a view's source with the column ids of the target's relation of the same name.
// Lack says what the target lacks, or is "".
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
		if c.ID = 0; at >= 0 {
			c.ID = now.ColumnID(at)
		}
	}
	return read, ""
}

// findReplaced finds what the target has under the names of the selection. It fails if that may
// not be dropped.
func (r *restore) findReplaced() error {
	r.old = nil
	replacement := map[catalog.TableID]*catalog.Table{}
	for _, t := range slices.Concat(r.tables, r.views) {
		if existing := relationNamed(r.target, t.Schema, t.Name); existing != nil {
			r.old, replacement[existing.ID] = append(r.old, existing), t
		}
	}
	taken := slices.Clone(r.old)
	for _, q := range r.sequences {
		if schema := r.sequenceSchema(q); !r.shared[q.ID] && r.target.SequenceNamed(schema, q.Name) != nil {
			taken = append(taken, &catalog.Table{Schema: schema, Name: q.Name})
		}
	}
	if len(taken) > 0 && !r.Replace {
		return sqlstate.New(sqlstate.DuplicateTable, "nothing was restored, because the cluster already has %s", nameList(taken)).
			WithHint("Overwrite with --replace, or restore single tables beside them with --table and --into.")
	}
	spared := map[*catalog.Table]bool{} // the old versions of what is skipped
	for id := range r.skipped {
		t := r.source.Relation(id)
		spared[relationNamed(r.target, cmp.Or(r.Into, t.Schema), t.Name)] = true
	}
	var dependents []*catalog.Table
	for _, t := range slices.Concat(r.target.Tables, r.target.Views) {
		if replacement[t.ID] != nil {
			continue
		}
		needed := slices.DeleteFunc(dependencies(r.target, t), func(id catalog.TableID) bool { return replacement[id] == nil })
		if len(needed) > 0 && !spared[t] {
			dependents = append(dependents, t)
			continue
		}
		for _, id := range needed {
			r.skipped[replacement[id].ID] = fmt.Sprintf("it cannot be replaced, because the cluster's %s stays and depends on it", described(t))
		}
	}
	if len(dependents) > 0 {
		return sqlstate.New(sqlstate.DependentObjects, "nothing was restored, because what would be replaced is used by %s", nameList(dependents)).
			WithHint("Restore those too, drop their dependency, or restore beside them with --table and --into.")
	}
	return nil
}

// dependencies lists the relations that cannot be dropped while t exists.
func dependencies(c *consensus.MetaSnapshot, t *catalog.Table) (ids []catalog.TableID) {
	if t.View != nil {
		for _, read := range t.View.Sources {
			ids = append(ids, read.Table)
		}
	}
	for _, key := range t.ForeignKeys {
		ids = append(ids, key.Parent)
	}
	for _, q := range c.Sequences {
		if q.OwnerTable != 0 && usesSequence(t, q) {
			ids = append(ids, q.OwnerTable)
		}
	}
	return ids
}
