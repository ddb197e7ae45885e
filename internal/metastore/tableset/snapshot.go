package tableset

import (
	"maps"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/recordset"
)

// lists has what the last snapshot was given, so that the next one shares all that has not changed.
type lists struct {
	visible, internal, views recordset.List[catalog.TableID, *Record, *catalog.Table]
	hidden                   recordset.List[catalog.TableID, *Record, metastore.HiddenTable]
	retired                  recordset.List[catalog.TableID, *Record, metastore.RetiredTable]
	successors               recordset.List[catalog.TabletID, *metastore.Successor, metastore.Successor]
	bounds                   recordset.List[catalog.TabletID, *catalog.TabletBounds, *catalog.TabletBounds]

	histories   map[catalog.TableID]*catalog.History
	historiesAt Cursor
}

// Snapshot adds the tables, their histories, the views, the bounds and the successors to a snapshot.
func (s *Set) Snapshot(snap *metastore.MetaSnapshot) {
	l, id := &s.lists, func(t *catalog.Table) catalog.TableID { return t.ID }
	visible := func(r *Record) (*catalog.Table, bool) { return r.Table, !r.Hidden }
	snap.Tables = l.visible.Of(s.byID, id, visible)
	if snap.Tables == nil {
		snap.Tables = []*catalog.Table{}
	}
	snap.Views = l.views.Of(s.views, id, visible)
	snap.Internal = l.internal.Of(s.byID, id, func(r *Record) (*catalog.Table, bool) { return r.Table, metastore.IsInternal(r.Table.ID) })
	snap.Hidden = l.hidden.Of(s.byID, func(h metastore.HiddenTable) catalog.TableID { return h.Table.ID }, func(r *Record) (metastore.HiddenTable, bool) {
		return metastore.HiddenTable{Table: r.Table, CreatedUnixMS: r.CreatedUnixMS}, r.Hidden && r.IsActive()
	})
	snap.Retired = l.retired.Of(s.byID, func(r metastore.RetiredTable) catalog.TableID { return r.Table.ID }, func(r *Record) (metastore.RetiredTable, bool) {
		if r.Retired == nil {
			return metastore.RetiredTable{}, false
		}
		return r.Public(), true
	})
	snap.Successors = l.successors.Of(s.successors, func(x metastore.Successor) catalog.TabletID { return x.Tablet }, recordset.Pointee)
	snap.Bounds = l.bounds.Of(s.bounds, func(b *catalog.TabletBounds) catalog.TabletID { return b.Tablet }, recordset.Itself)
	snap.Histories = historiesOf(s)
}

func historiesOf(s *Set) map[catalog.TableID]*catalog.History {
	all, shared := s.lists.histories, true
	for _, c := range s.Advance(&s.lists.historiesAt) {
		var now *catalog.History
		if c.Now != nil {
			now = c.Now.History
		}
		if all[c.Key] == now {
			continue
		}
		if shared {
			if all, shared = maps.Clone(all), false; all == nil {
				all = map[catalog.TableID]*catalog.History{}
			}
		}
		all[c.Key] = now
		if now == nil {
			delete(all, c.Key)
		}
	}
	if len(all) == 0 {
		all = nil
	}
	s.lists.histories = all
	return all
}
