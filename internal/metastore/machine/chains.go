package machine

import (
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
)

func init() {
	register(local|periodic, pollChain)
	register(remote, endChain)
}

func pollChain(s *State, r *metastore.PollChain) metastore.Answer {
	served, err := s.CatalogLog.Poll(r)
	if err != nil {
		return metastore.Reject(err)
	}
	closed := archiveproto.TimestampOf(served)
	s.Now = max(s.Now, closed+1) // A new chain makes a version.
	return s.closeCatalog(&metastore.CloseCatalog{Until: closed})
}

func endChain(s *State, r *metastore.EndChain) metastore.Answer {
	if err := s.CatalogLog.End(r.ID); err != nil {
		return metastore.Reject(err)
	}
	return s.Accepted(nil)
}

// loggedCatalog is the part of Snapshot that the catalog log reads.
func loggedCatalog(s *State) *metastore.MetaSnapshot {
	snap := &metastore.MetaSnapshot{ClusterID: s.nodes.ClusterID(), Nodes: s.nodes.List(), Settings: s.settings, Compatibility: s.nodes.Version()}
	s.defs.Snapshot(snap)
	return snap
}

// logCatalog ends a command in the catalog log. A change without a version closes its own timestamp, or a proposer with a
// slower clock could put the next change before it.
func logCatalog(s *State, request metastore.Request, clock uint64) error {
	logged, err := s.CatalogLog.Finish(request, clock)
	if logged && s.Now > s.Counters.Timestamp {
		s.closeCatalog(&metastore.CloseCatalog{Until: s.Now})
	}
	return err
}
