package machine

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

func init() {
	register(remote, (*State).addTablets)
}

func (s *State) addTablets(r *metastore.AddTablets) metastore.Answer {
	record := s.tables.Active(r.Table)
	if record == nil {
		return metastore.Reject(sqlstate.New(sqlstate.UndefinedTable, "table with id %d does not exist", r.Table))
	}
	t := *record.Table
	switch {
	case !t.Keyless():
		return metastore.Reject(sqlstate.New(sqlstate.FeatureNotSupported, "table %s has a key, so tablets cannot be added to it", t.QualifiedName()).
			WithHint("Split one of its tablets."))
	case r.Total > metastore.MaxTablets:
		return metastore.Reject(sqlstate.New(sqlstate.ProgramLimitExceeded, "table %s cannot have %d tablets, the limit is %d", t.QualifiedName(), r.Total, metastore.MaxTablets))
	case r.Total <= len(t.Tablets):
		return s.Accepted(nil)
	}
	p := s.nodes.Placer(s.tables.Placed(), r.Unreachable...)
	replicas, err := p.Replicas(t.QualifiedName(), t.Replicas)
	if err != nil {
		return metastore.Reject(err)
	}
	for i := range t.Tablets {
		p.CountSibling(&t.Tablets[i], cmp.Or(r.Leaders[t.Tablets[i].ID], t.Tablets[i].Replicas[0].Node))
	}
	s.Counters.Version++
	t.Tablets, t.Layout = slices.Clone(t.Tablets), s.Counters.Version
	for len(t.Tablets) < r.Total {
		var tablet catalog.Tablet
		if record.InUse() {
			tablet.Added = t.Layout
		}
		s.tables.Assign(&tablet, p.Place(replicas))
		p.CountSibling(&tablet, tablet.Replicas[0].Node)
		t.Tablets = append(t.Tablets, tablet)
	}
	s.tables.Put(&tableset.Record{Table: &t, Hidden: record.Hidden, CreatedUnixMS: record.CreatedUnixMS})
	return s.Accepted(nil)
}
