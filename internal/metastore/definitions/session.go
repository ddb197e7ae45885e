package definitions

import (
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

func init() {
	register(leaseGateway)
	register(endSessions)
}

var recordLease = journal.Reserve('l')

// leaseSet holds the leases of the gateways whose sessions may have temporary objects.
type leaseSet struct {
	byGateway map[string]metastore.GatewayLease
}

func (s *leaseSet) load(record byte, _ uint64, value []byte) (bool, error) {
	if record != recordLease {
		return false, nil
	}
	return true, decode(value, func(lease metastore.GatewayLease) { s.byGateway[lease.Gateway] = lease })
}

func (s *leaseSet) snapshot(snap *metastore.MetaSnapshot) { metastore.SetGatewayLeases(snap, s.all()) }

func leaseGateway(s *Set, r *metastore.LeaseGateway) metastore.Answer {
	if r.Gateway == "" || r.UntilUnixMS <= 0 {
		return metastore.Reject(sqlstate.New(sqlstate.InvalidParameter, "a lease needs a gateway and an end"))
	}
	lease, ok := s.leases.byGateway[r.Gateway]
	if !ok {
		s.Counters.NextLease++
		lease = metastore.GatewayLease{ID: s.Counters.NextLease, Gateway: r.Gateway}
	}
	lease.UntilUnixMS = max(lease.UntilUnixMS, r.UntilUnixMS)
	s.leases.byGateway[r.Gateway] = lease
	s.Mark(journal.StatusChanged)
	s.Write(recordLease, lease.ID, lease)
	return s.Accepted(nil)
}

// checkTemporary rejects a temporary table that is not in its session's schema,
// or that nothing would ever drop.
func (s *leaseSet) checkTemporary(t *catalog.Table) *sqlstate.Error {
	if t.Temporary.Session == "" || t.Schema != t.Temporary.TempSchema() {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot create a temporary table in schema %q", t.Schema)
	}
	if _, ok := s.byGateway[t.Temporary.Gateway]; !ok {
		return sqlstate.New(sqlstate.CannotConnectNow, "the lease of the gateway that has the session of temporary table %q has ended", t.Name).
			WithHint("Try again.")
	}
	return nil
}

func (s *leaseSet) all() []metastore.GatewayLease {
	list := make([]metastore.GatewayLease, 0, len(s.byGateway))
	for _, gateway := range slices.Sorted(maps.Keys(s.byGateway)) {
		list = append(list, s.byGateway[gateway])
	}
	return list
}

func endSessions(s *Set, r *metastore.EndSessions) metastore.Answer {
	lease, leased := s.leases.byGateway[r.Gateway]
	if r.ExpiredUnixMS > 0 && leased && lease.UntilUnixMS > r.ExpiredUnixMS {
		return s.Accepted(nil) // it was renewed meanwhile
	}
	ended := s.matching(tableset.OnGateway(r.Gateway), func(e entry) bool {
		return e.temporary != nil && e.temporary.Gateway == r.Gateway && (r.Session == "" || e.temporary.Session == r.Session)
	})
	if len(ended) > 0 {
		s.Counters.Version++
	}
	s.cascade(s.byStage(ended)[dropLate]...) // No temporary table is retired.
	s.cascade(ended...)
	if r.Session == "" && leased {
		delete(s.leases.byGateway, r.Gateway)
		s.Mark(journal.StatusChanged)
		s.Erase(recordLease, lease.ID)
	}
	return s.Accepted(nil)
}
