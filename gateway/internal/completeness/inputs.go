package completeness

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// Inputs returns the stored relations that a materialized view with an owner reads, also through views, functions and
// policies. It binds nothing, so it may list a table that the plan does not need.
func Inputs(meta *metastore.MetaSnapshot, view *catalog.Table, owner string) []*catalog.Table {
	w := &walk{meta: meta, refresher: meta.AccessOf(owner).Actor, seen: map[visit]bool{}}
	w.query(view.View, owner)
	return w.inputs
}

// IsBeneath reports whether a materialized view reads a relation, also through other materialized views.
func IsBeneath(meta *metastore.MetaSnapshot, id catalog.TableID, view *catalog.Table) bool {
	for queue, i := []*catalog.Table{view}, 0; i < len(queue); i++ {
		for _, t := range Inputs(meta, queue[i], queue[i].ACL.OwnerName()) {
			if t.ID == id {
				return true
			}
			if t.View != nil && !slices.Contains(queue, t) {
				queue = append(queue, t)
			}
		}
	}
	return false
}

type walk struct {
	meta      *metastore.MetaSnapshot
	refresher privilege.Actor // the owner of the materialized view
	seen      map[visit]bool
	inputs    []*catalog.Table
}

// visit is a stored query, with the role whose privileges it has.
type visit struct {
	query *catalog.View
	role  string
}

func (w *walk) query(query *catalog.View, role string) {
	if query == nil || w.seen[visit{query, role}] {
		return
	}
	w.seen[visit{query, role}] = true
	for _, source := range query.Sources {
		if t := w.meta.Relation(source.Table); t != nil {
			w.relation(t, role)
		}
	}
	for _, id := range query.Uses(nil) {
		switch o := w.meta.Object(id); {
		case o == nil || o.Function == nil:
		case o.IsDefiner():
			w.query(&o.Function.Body, o.ACL.OwnerName())
		default:
			w.query(&o.Function.Body, role)
		}
	}
}

func (w *walk) relation(t *catalog.Table, role string) {
	if t.Kind() == catalog.KindView {
		w.query(t.View, t.ACL.OwnerName())
		return
	}
	if !slices.Contains(w.inputs, t) {
		w.inputs = append(w.inputs, t)
	}
	// Beneath a function or a view with security_invoker, the policies apply to the role of the refresh.
	if t.RowSecurity == nil || !t.Restricts(w.refresher) && !t.Restricts(w.meta.AccessOf(role).Actor) {
		return
	}
	for _, policy := range t.RowSecurity.Policies {
		if policy.Command == 0 || policy.Command == privilege.Select {
			w.query(policy.Using, role)
		}
	}
}
