package meta

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

// CmdAddTablets adds empty tablets to a keyless table: AddTablets -> TableReply.
const CmdAddTablets = "add_tablets"

func init() {
	register(CmdAddTablets, remote|format2, (*State).addTablets)
}

// AddTablets raises the number of tablets of a keyless table, which may be
// hidden. It does nothing if the table has that many, so writers may race.
type AddTablets struct {
	RequestID string          `json:"request_id"`
	Table     catalog.TableID `json:"table"`
	Total     int             `json:"total"`
	// Leaders are the known leaders of the table's tablets. Other nodes lead the new ones.
	Leaders map[catalog.TabletID]catalog.NodeID `json:"leaders,omitempty"`
	// Unreachable lists nodes that get a replica only if no other node can.
	Unreachable []catalog.NodeID `json:"unreachable,omitempty"`
}

func (s *State) addTablets(r *AddTablets) response {
	record, ok := s.tables.byID[r.Table]
	if !ok {
		return rejected(sqlstate.New(sqlstate.UndefinedTable, "table with id %d does not exist", r.Table))
	}
	t := *record.Table
	switch {
	case !t.Keyless():
		return rejected(sqlstate.New(sqlstate.FeatureNotSupported, "table %s has a key, so tablets cannot be added to it", t.QualifiedName()).
			WithHint("Split one of its tablets."))
	case r.Total > MaxTablets:
		return rejected(sqlstate.New(sqlstate.ProgramLimitExceeded, "table %s cannot have %d tablets, the limit is %d", t.QualifiedName(), r.Total, MaxTablets))
	case r.Total <= len(t.Tablets):
		return s.accepted(nil)
	}
	p := newPlacer(s.nodes.placeable(), s.tables.list(), func(node catalog.NodeID) bool {
		return s.nodes.silent(node) || slices.Contains(r.Unreachable, node)
	})
	replicas, err := p.replicas(t.QualifiedName(), t.Replicas)
	if err != nil {
		return rejected(err)
	}
	for i := range t.Tablets {
		p.countSibling(&t.Tablets[i], cmp.Or(r.Leaders[t.Tablets[i].ID], t.Tablets[i].Replicas[0].Node))
	}
	s.counters.Version++
	t.Tablets, t.Layout = slices.Clone(t.Tablets), s.counters.Version
	for len(t.Tablets) < r.Total {
		var tablet catalog.Tablet
		if !record.Hidden { // no plan reads a hidden table
			tablet.Added = t.Layout
		}
		s.tables.assign(&tablet, p.place(replicas))
		p.countSibling(&tablet, tablet.Replicas[0].Node)
		t.Tablets = append(t.Tablets, tablet)
	}
	s.tables.put(&tableRecord{Table: &t, Hidden: record.Hidden, CreatedUnixMS: record.CreatedUnixMS})
	return s.accepted(nil)
}
