package backup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
	"skein/sql/bind"
)

// clearing moves the objects that stay in the target out of the way of the restored ones. A table that was renamed
// after the backup, for example, still has a sequence and indexes with their former names. No row is lost by that.
type clearing struct {
	r *restore
	// sequences and tables precede the drops of what is replaced, and names follows them.
	sequences, tables, names script
	notes                    []string
	// droppedKeys describes the foreign keys that detach drops.
	droppedKeys []string
	// blocking names the objects that may only give way with --replace.
	blocking []string

	// replaced maps the target's ids to those of the backup's members that replace them.
	replaced map[catalog.TableID]catalog.TableID
	// claimed has the names of the restored objects, and the new names of the others.
	claimed map[staging.Name]bool
}

func planClearing(r *restore, replaced map[catalog.TableID]catalog.TableID) *clearing {
	c := &clearing{r: r, replaced: replaced, claimed: map[staging.Name]bool{}}
	relations := slices.Concat(r.tables, r.views)
	for _, t := range relations {
		for _, name := range append(indexNames(t), t.Name) {
			c.claimed[staging.Name{Schema: t.Schema, Name: name}] = true
		}
	}
	for _, q := range r.sequences {
		c.claimed[staging.Name{Schema: r.sequenceSchema(q), Name: q.Name}] = true
	}
	for _, o := range r.objects {
		c.claimed[staging.Name{Schema: cmp.Or(r.Into, o.Schema), Name: o.Name}] = true
	}
	for _, t := range relations {
		c.renameSequence(t.Schema, t.Name)
		c.renameIndexes(t)
	}
	for _, q := range r.sequences {
		if c.renameRelation(r.sequenceSchema(q), q.Name); r.placed[q.OwnerTable] != nil {
			c.renameSequence(r.sequenceSchema(q), q.Name)
		}
	}
	for _, o := range r.objects {
		if o.Domain != nil {
			c.renameRelation(cmp.Or(r.Into, o.Schema), o.Name)
		}
	}
	c.renameObjects(relations)
	return c
}

// newName claims an unused name for an object, and returns it quoted.
func (c *clearing) newName(what, schema, stem, label string) string {
	target := c.r.target
	name := catalog.DerivedName(stem, label, func(name string) bool {
		isObject := slices.ContainsFunc(target.Objects, func(o *catalog.Object) bool { return o.Schema == schema && o.Name == name })
		isRelation := relationNamed(target, schema, name) != nil || target.SequenceNamed(schema, name) != nil
		isConstraint := len(metastore.TablesWithIndex(target, schema, name))+len(metastore.TablesWithConstraint(target, schema, name)) > 0
		return isObject || isRelation || isConstraint || c.claimed[staging.Name{Schema: schema, Name: name}]
	})
	c.claimed[staging.Name{Schema: schema, Name: name}] = true
	c.notes = append(c.notes, fmt.Sprintf("the cluster's %s is now called %q, because the restore needs its name", what, name))
	return sqllex.QuoteName(name)
}

func (c *clearing) renameSequence(schema, name string) {
	q := c.r.target.SequenceNamed(schema, name)
	if q == nil || c.replaced[q.OwnerTable] != 0 {
		return
	}
	stem, label := name, "old"
	if t := c.r.target.Relation(q.OwnerTable); t != nil {
		stem, label = t.Name+"_"+t.Columns[t.ColumnByID(q.OwnerColumn)].Name, "seq"
	}
	c.blocking = append(c.blocking, q.QualifiedName())
	c.sequences.add("ALTER SEQUENCE %s RENAME TO %s", qualified(schema, name), c.newName("sequence "+q.QualifiedName(), schema, stem, label))
}

func (c *clearing) renameRelation(schema, name string) {
	if t := relationNamed(c.r.target, schema, name); t != nil && c.replaced[t.ID] == 0 {
		c.blocking = append(c.blocking, t.QualifiedName())
		c.names.add("ALTER %s %s RENAME TO %s", t.Kind(), qualified(schema, name), c.newName(described(t), schema, name, "old"))
	}
}

// renameIndexes keeps DROP INDEX unambiguous. Two tables may share the name of an index, so only a table that was
// renamed gives way.
func (c *clearing) renameIndexes(restored *catalog.Table) {
	for _, name := range indexNames(restored) {
		owners := metastore.TablesWithIndex(c.r.target, restored.Schema, name)
		if len(owners) == 1 && c.replaced[owners[0].ID] == 0 && formerSelf(c.r, owners[0].ID) == restored.ID {
			what := fmt.Sprintf("index %q of %s", name, described(owners[0]))
			c.tables.add("ALTER INDEX %s RENAME TO %s", qualified(restored.Schema, name), c.newName(what, restored.Schema, name, "old"))
		}
	}
}

func indexNames(t *catalog.Table) (names []string) {
	if len(t.PrimaryKey) > 0 {
		names = append(names, t.PrimaryKeyName())
	}
	for _, x := range t.Indexes {
		names = append(names, x.Name)
	}
	return names
}

// renameObjects renames the functions and types that stay, and cannot coexist with what is restored.
func (c *clearing) renameObjects(relations []*catalog.Table) {
	var types script // They come last, because a signature names them.
	for _, o := range c.r.target.Objects {
		id := catalog.TableID(o.ID)
		if c.replaced[id] != 0 || !c.claimed[staging.Name{Schema: o.Schema, Name: o.Name}] {
			continue
		}
		namesRelation := o.Domain != nil &&
			slices.ContainsFunc(relations, func(t *catalog.Table) bool { return t.Schema == o.Schema && t.Name == o.Name })
		differsByDomains := o.Function != nil && slices.ContainsFunc(c.r.objects, func(f *catalog.Object) bool {
			collides := cmp.Or(c.r.Into, f.Schema) == o.Schema && f.SameSignature(o)
			return collides && catalog.HasDomains(slices.Concat(f.Function.Params, o.Function.Params))
		})
		if !namesRelation && !differsByDomains && !c.r.displaced[id] {
			continue
		}
		to := &c.names
		if o.Function == nil {
			to = &types
		}
		c.blocking = append(c.blocking, o.String())
		to.add("ALTER %s %s RENAME TO %s", o.Kind(), bind.FormatSignature(o), c.newName(o.String(), o.Schema, o.Name, "old"))
	}
	c.names = append(c.names, types...)
}

// detach drops a renamed table's foreign keys to replaced tables, whose restored rows may lack the keys. It returns the
// table without them.
func (c *clearing) detach(t *catalog.Table) *catalog.Table {
	rest := *t
	rest.ForeignKeys = slices.DeleteFunc(slices.Clone(t.ForeignKeys), func(key catalog.ForeignKey) bool {
		if c.replaced[key.Parent] == 0 {
			return false
		}
		c.tables.add("ALTER TABLE %s DROP CONSTRAINT %s", qualified(t.Schema, t.Name), sqllex.QuoteName(key.Name))
		c.droppedKeys = append(c.droppedKeys, fmt.Sprintf("foreign key %q of %s", key.Name, described(t)))
		c.notes = append(c.notes, fmt.Sprintf("%s stays without its foreign key %q, because %s is replaced",
			described(t), key.Name, memberName(c.r.target, key.Parent)))
		return true
	})
	return &rest
}

// announceDrops names what is dropped although the backup has nothing of that name, in time to interrupt.
func (c *clearing) announceDrops() {
	r := c.r
	for _, id := range slices.Sorted(maps.Keys(r.superseded)) {
		if by := c.replaced[id]; by != 0 {
			r.note("%s will be dropped, because it is restored as %s", describedMember(r.target, id), memberName(r.source, by))
		}
	}
	for _, key := range c.droppedKeys {
		r.note("%s will be dropped, because the table that it refers to is replaced", key)
	}
}
