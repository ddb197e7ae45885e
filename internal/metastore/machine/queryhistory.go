package machine

import (
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tablecheck"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

func init() {
	register(remote, (*State).createInternal)
	register(remote, func(s *State, r *metastore.ResetTotals) metastore.Answer {
		s.Counters.Version++
		s.Counters.TotalsReset = max(s.Counters.TotalsReset+1, r.UnixMicro)
		return s.Accepted(nil)
	})
}

func (s *State) queryHistoryRetention() time.Duration {
	return (&metastore.MetaSnapshot{Settings: s.settings}).SettingDuration(metastore.SettingQueryHistoryRetention)
}

func (s *State) createInternal(r *metastore.CreateInternal) metastore.Answer {
	if err := tablecheck.Table(r.Table); err != nil {
		return metastore.Reject(err)
	}
	t := *r.Table
	if len(t.Tablets) != 1 || t.TTL == nil || !catalog.ReservedSchema(t.Schema) {
		return metastore.Reject(sqlstate.New(sqlstate.InvalidTableDefinition, "internal table %s needs one tablet, a ttl and a schema of the system", t.QualifiedName()))
	}
	if s.queryHistoryRetention() == 0 {
		return metastore.Reject(sqlstate.New(sqlstate.ObjectNotInState, "the query history is turned off"))
	}
	for _, id := range s.tables.Internal() {
		if known := s.tables.Stored(id).Table; known.Name == t.Name {
			return s.Accepted(known)
		}
	}
	p := s.nodes.Placer(s.tables.Placed())
	replicas, err := p.Replicas(t.QualifiedName(), 0)
	if err != nil {
		return metastore.Reject(err)
	}
	s.Counters.Version++
	t.ID, t.Version, t.Replicas = catalog.TableID(metastore.InternalIDs+s.Counters.Version), s.Counters.Version, replicas
	t.Columns, t.HistoryRetention, t.TTL = slices.Clone(t.Columns), new(time.Duration), s.internalTTL(&t)
	t.AssignColumnIDs()
	t.Tablets = []catalog.Tablet{{ID: catalog.TabletID(t.ID), Generation: 1}}
	for _, node := range p.Place(replicas) {
		t.Tablets[0].Replicas = append(t.Tablets[0].Replicas, catalog.Replica{ID: s.Counters.NextReplica, Node: node})
		s.Counters.NextReplica++
	}
	s.tables.Put(&tableset.Record{Table: &t, Hidden: true}) // No command about users' tables finds a hidden one.
	return s.Accepted(&t)
}

func (s *State) internalTTL(t *catalog.Table) *catalog.TTL {
	return &catalog.TTL{Column: t.TTL.Column, Nanos: int64(s.queryHistoryRetention())}
}

// alignInternal updates the internal tables for the current settings and nodes, as part of a new metadata version. They
// must never block an operator, so a table that has lost its quorum to the removal of nodes is dropped, and the
// gateways create another.
func (s *State) alignInternal() {
	for _, id := range s.tables.Internal() {
		old := s.tables.Stored(id)
		if s.queryHistoryRetention() == 0 || s.stranded(&old.Table.Tablets[0]) {
			s.defs.History().Remove(id)
			continue
		}
		t := *old.Table
		if ttl := s.internalTTL(&t); *ttl != *t.TTL {
			t.TTL, t.Version = ttl, s.Counters.Version
		}
		t.Replicas = s.nodes.DefaultReplicas()
		if t.Replicas != old.Table.Replicas || t.TTL != old.Table.TTL {
			s.tables.Put(&tableset.Record{Table: &t, Hidden: true})
		}
	}
}

// stranded reports whether removed nodes have half of a tablet's replicas, or the target of its move.
func (s *State) stranded(tablet *catalog.Tablet) bool {
	move, moving := (&metastore.MetaSnapshot{Moves: s.jobs.Moves()}).Move(tablet.ID)
	left := slices.DeleteFunc(slices.Clone(tablet.Replicas), func(r catalog.Replica) bool { return s.nodes.Removed(r.Node) })
	return len(left) <= len(tablet.Replicas)/2 || moving && s.nodes.Removed(move.New.Node)
}
