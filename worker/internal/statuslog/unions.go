package statuslog

import (
	"maps"

	"skein/catalog"
	"skein/internal/base/hll"
)

// unions merges the sketches of each table's replicas. A value counts once however many replicas
// have it, so a gateway can merge the unions of several workers.
type unions map[catalog.TableID]*union

type union struct {
	columns map[int]*hll.Sketch // by column id
	changed uint64              // sequence number
	invalid bool                // it may count values that are gone
}

// replace accounts for the new sketches of one replica.
func (all unions) replace(table catalog.TableID, old, sketches map[int]*hll.Sketch, now uint64) {
	for id, before := range old {
		if s := sketches[id]; s == nil || !s.Covers(before) {
			all.invalidate(table)
			return
		}
	}
	if all[table] == nil {
		all[table] = &union{columns: map[int]*hll.Sketch{}, changed: now}
	}
	if all[table].add(sketches) {
		all[table].changed = now
	}
}

// add reports whether the union has grown.
func (u *union) add(sketches map[int]*hll.Sketch) (grown bool) {
	for id, s := range sketches {
		if u.columns[id] == nil {
			u.columns[id], grown = &hll.Sketch{}, true
		}
		if !u.columns[id].Covers(s) {
			u.columns[id].Merge(s)
			grown = true
		}
	}
	return grown
}

// invalidate has a union rebuilt, because nothing can be subtracted from a sketch.
func (all unions) invalidate(table catalog.TableID) {
	if u := all[table]; u != nil {
		u.invalid = true
	}
}

// rebuild makes the invalid unions anew, and drops those of tables without a replica.
func (all unions) rebuild(entries []*entry, now uint64) {
	fresh := unions{}
	for _, e := range entries {
		if u := all[e.Table]; u == nil || !u.invalid {
			continue
		}
		if fresh[e.Table] == nil {
			fresh[e.Table] = &union{columns: map[int]*hll.Sketch{}, changed: now}
		}
		fresh[e.Table].add(e.Sketches)
	}
	for table, u := range fresh {
		if old := all[table]; maps.EqualFunc(old.columns, u.columns, func(a, b *hll.Sketch) bool { return *a == *b }) {
			u.changed = old.changed
		}
		all[table] = u
	}
	maps.DeleteFunc(all, func(_ catalog.TableID, u *union) bool { return u.invalid })
}

// after encodes the unions that have changed after a sequence number.
func (all unions) after(sequence uint64) (_ map[catalog.TableID]map[int][]byte, err error) {
	out := map[catalog.TableID]map[int][]byte{}
	for table, u := range all {
		if u.changed <= sequence {
			continue
		}
		out[table] = make(map[int][]byte, len(u.columns))
		for id, s := range u.columns {
			out[table][id], err = s.MarshalBinary()
			if err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}
