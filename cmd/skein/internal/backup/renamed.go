package backup

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
)

// formerSelf returns the member that --replace restores, and that has since become a given member of the target.
// It returns 0 if there is none.
func formerSelf(r *restore, id catalog.TableID) catalog.TableID {
	if !r.Replace || r.Into != "" {
		return 0
	}
	t := r.target.Relation(id)
	if t == nil {
		return formerObject(r, r.target.Object(catalog.ObjectID(id)))
	}
	if was := r.placed[id]; was != nil && keepsID(r, id, id) && (t.View == nil || resembles(t, was)) {
		return id
	}
	if t.View != nil && t.View.Materialized { // It may be a separate snapshot, with rows that no backup has.
		return 0
	}
	// A rewrite or an earlier restore gives a member another id.
	isAlike := func(was *catalog.Table) bool {
		return t.ACL.OwnerName() == was.ACL.OwnerName() && sameSources(r, id, was.ID)
	}
	for _, q := range metastore.SequencesOwnedBy(r.target, id) {
		was := r.source.SequenceNamed(q.Schema, q.Name)
		if was == nil || r.source.ClusterID != r.target.ClusterID {
			continue
		}
		if table := r.placed[was.OwnerTable]; table != nil && isAlike(table) {
			return table.ID
		}
	}
	for _, was := range slices.Concat(r.tables, r.views) {
		if resembles(t, was) && relationNamed(r.target, was.Schema, was.Name) == nil && isAlike(was) {
			return was.ID
		}
	}
	return 0
}

// formerObject is formerSelf for a function or type.
func formerObject(r *restore, o *catalog.Object) catalog.TableID {
	for _, was := range r.objects {
		id, wasID := catalog.TableID(o.ID), catalog.TableID(was.ID)
		if types := o.Function == nil && was.Function == nil; keepsID(r, id, wasID) && (types || sameBody(o, was)) {
			return wasID
		}
		isAlike := sameBody(o, was) && o.ACL.OwnerName() == was.ACL.OwnerName() && sameSources(r, id, wasID)
		if isAlike && conflictingObject(r.target, was, was.Schema) == nil {
			return wasID
		}
	}
	return 0
}

func keepsID(r *restore, now, was catalog.TableID) bool {
	return now == was && r.source.ClusterID == r.target.ClusterID
}

// sameSources reports whether a member of the target and one of the backup have the same sources. Equal text does not
// show that, because names resolve through the search path.
func sameSources(r *restore, now, was catalog.TableID) bool {
	t := r.target.Relation(now)
	isQuery := t == nil || t.View != nil
	present, former := sourcesOf(r.target, now), sourcesOf(r.source, was)
	for _, a := range present {
		same := func(b catalog.TableID) bool {
			if keepsID(r, a, b) || memberName(r.target, a) == memberName(r.source, b) {
				return true
			}
			return isQuery && r.target.Relation(a) != nil && formerSelf(r, a) == b // Foreign keys may form a cycle.
		}
		if !slices.ContainsFunc(former, same) {
			return false
		}
	}
	return len(present) == len(former)
}

// sourcesOf lists the other tables that a table's foreign keys refer to, or what a view or function needs.
func sourcesOf(c *metastore.MetaSnapshot, id catalog.TableID) (ids []catalog.TableID) {
	t := c.Relation(id)
	if t == nil || t.View != nil {
		return needs(c, id)
	}
	for _, key := range t.ForeignKeys {
		if key.Parent != id {
			ids = append(ids, key.Parent)
		}
	}
	return ids
}

func sameBody(a, b *catalog.Object) bool {
	sameType := func(p, q catalog.Column) bool { return p.SignatureType() == q.SignatureType() }
	f, g := a.Function, b.Function
	if f == nil || g == nil || a.IsRoutine() != b.IsRoutine() {
		return false
	}
	if a.IsRoutine() && (f.Routine.Procedure != g.Routine.Procedure || f.Routine.Source != g.Routine.Source) {
		return false
	}
	return f.Body.Query == g.Body.Query && slices.EqualFunc(f.Params, g.Params, sameType)
}

// resembles reports whether two views have the same query, or two tables the same names of columns and of a foreign key.
func resembles(a, b *catalog.Table) bool {
	if a.View != nil || b.View != nil {
		return a.Kind() == b.Kind() && a.View.Query == b.View.Query
	}
	return slices.EqualFunc(a.Columns, b.Columns, func(c, d catalog.Column) bool { return c.Name == d.Name }) &&
		slices.ContainsFunc(a.ForeignKeys, func(key catalog.ForeignKey) bool { return b.ForeignKeyNamed(key.Name) >= 0 })
}
