package txn

import (
	"maps"
	"slices"

	"skein/catalog"
)

// tableIDs is a set of tables. The zero value is empty.
type tableIDs map[catalog.TableID]struct{}

func (ids *tableIDs) add(id catalog.TableID) {
	if *ids == nil {
		*ids = tableIDs{}
	}
	(*ids)[id] = struct{}{}
}

// beginLevel adds a level, which takes the next writes.
func (s *WriteSet) beginLevel() { s.levels = append(s.levels, nil) }

// top returns the last level's layer of a table, which it adds if there is none.
func (s *WriteSet) top(table *catalog.Table) *tableWrites {
	at, stack := len(s.levels)-1, s.layers[table.ID]
	if len(stack) == 0 || stack[len(stack)-1].level != at {
		stack = append(stack, newLayer(table, at))
		s.layers[table.ID] = stack
		s.levels[at].add(table.ID)
	}
	s.assertStacked(table.ID)
	return stack[len(stack)-1]
}

// lastLayers returns the layers of the last level, in the order of their tables' ids.
func (s *WriteSet) lastLayers() (layers []*tableWrites) {
	for _, id := range slices.Sorted(maps.Keys(s.levels[len(s.levels)-1])) {
		layers = append(layers, s.layers[id][len(s.layers[id])-1])
	}
	return layers
}

// mergeLayers makes one layer of those that a table has from a level on. It adds the covered layers
// that no rollback can reach any more to removed.
func (s *WriteSet) mergeLayers(id catalog.TableID, level int, removed *[]*tableWrites) {
	stack := s.layers[id]
	first := slices.IndexFunc(stack, func(layer *tableWrites) bool { return layer.level >= level })
	into := stack[first]
	into.level, into.covers = level, unwind(into.covers, level, removed)
	for _, later := range stack[first+1:] {
		unwind(later.covers, level, removed)
		into.add(later)
	}
	s.layers[id] = slices.Delete(stack, first+1, len(stack))
	s.assertStacked(id)
}

// merge moves the writes from a level on into the level before.
func (s *WriteSet) merge(level int) {
	s.mergeTaken(level)
	var removed []*tableWrites
	for id := range s.cutLevels(level) {
		s.levels[level-1].add(id)
		s.mergeLayers(id, level-1, &removed)
	}
	s.drop(removed...)
}

// undo removes the levels from one on, and drops their writes.
func (s *WriteSet) undo(level int) {
	s.undoTaken(level)
	var removed []*tableWrites
	for id := range s.cutLevels(level) {
		s.layers[id] = unwind(s.layers[id], level, &removed)
		if len(s.layers[id]) == 0 {
			delete(s.layers, id)
		}
	}
	s.drop(removed...)
}

// cutLevels removes the levels from one on, and returns the tables that they have written.
func (s *WriteSet) cutLevels(level int) (all tableIDs) {
	for _, written := range s.levels[level:] {
		for id := range written {
			all.add(id)
		}
	}
	s.levels = slices.Delete(s.levels, level, len(s.levels))
	return all
}

// dropTable drops the writes to a table. There is one level.
func (s *WriteSet) dropTable(id catalog.TableID) {
	s.drop(s.layers[id]...)
	delete(s.layers, id)
	delete(s.levels[0], id)
}

// detach discards the writes without aborting them, because they have or may have committed. There must be exactly one
// level.
func (s *WriteSet) detach() {
	for _, writes := range s.lastLayers() {
		s.free(writes)
	}
	clear(s.layers)
	s.levels[0] = nil
}
