package system

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
)

// withStateTables returns the selected tables, and the state tables of the maintained views among them.
func withStateTables(s *State) []*catalog.Table {
	all := slices.Clip(selected(s).tables)
	for _, t := range selected(s).tables {
		if state := stateTable(s, t); state != nil {
			all = append(all, state)
		}
	}
	return all
}

// stateTable returns the state table of a maintained view, or nil.
func stateTable(s *State, t *catalog.Table) *catalog.Table {
	if !t.Maintained() {
		return nil
	}
	return metastore.StateTable(s.Meta, t.ID)
}

// withFaultyStates returns the selected tables, and under each view's name the tablets of its state table that are not
// healthy. An operator needs to find those, and no others.
func withFaultyStates(s *State) []*catalog.Table {
	all := slices.Clip(selected(s).tables)
	for _, t := range selected(s).tables {
		if state := stateTable(s, t); state != nil {
			faulty := *state
			faulty.Schema, faulty.Name = t.Schema, t.Name
			faulty.Tablets = slices.DeleteFunc(slices.Clone(state.Tablets), func(tablet catalog.Tablet) bool {
				g := s.tabletGroup(state, &tablet)
				return g.condition() == healthy
			})
			all = append(all, &faulty)
		}
	}
	return all
}
