package cluster

import (
	"slices"

	"skein/catalog"
	"skein/planner"
)

func (s *Snapshot) stored(table *catalog.Table) (*catalog.Table, error) {
	t, ok := s.Meta.Stored(table.ID)
	if !ok {
		return nil, &planner.UnknownTableError{Table: table.Name}
	}
	return t, nil
}

// Tablets implements planner.Locator.
func (s *Snapshot) Tablets(table *catalog.Table) ([]catalog.Tablet, error) {
	t, err := s.stored(table)
	if err != nil {
		return nil, err
	}
	return t.Tablets, nil
}

// Partitioning implements planner.Locator.
func (s *Snapshot) Partitioning(table *catalog.Table) (catalog.Partitioning, error) {
	t, err := s.stored(table)
	if err != nil {
		return catalog.Partitioning{}, err
	}
	return table.Over(t).Partitioning, nil
}

// SameNode implements planner.Locator.
func (s *Snapshot) SameNode(a, b catalog.TabletID) bool {
	first, second := s.figuresOf(a).tablet, s.figuresOf(b).tablet
	return a == b || first != nil && second != nil && slices.ContainsFunc(first.Replicas, func(r catalog.Replica) bool {
		return slices.ContainsFunc(second.Replicas, func(other catalog.Replica) bool { return other.Node == r.Node })
	})
}
