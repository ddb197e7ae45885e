package machine

import (
	"reflect"
	"slices"

	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/sweepstate"
)

var recordSweep = journal.Reserve('P')

func init() {
	register(local|periodic, func(s *State, u *sweepstate.Update) metastore.Answer {
		putSweep(s, s.sweep.Apply(*u))
		return s.Accepted(nil)
	})
	register(local, forkCluster)
}

// putSweep writes nothing while the state stays zero, as it does until the gate compat.ColdRows is open. Only what gateways
// show takes a new version.
func putSweep(s *State, next sweepstate.State) {
	was := s.sweep
	if reflect.DeepEqual(was, next) {
		return
	}
	if was.InUse() != next.InUse() || was.Stopped != next.Stopped || !slices.Equal(was.Faults, next.Faults) || !reflect.DeepEqual(was.Report, next.Report) {
		s.NewVersion()
	}
	s.sweep = next
	s.Write(recordSweep, 0, next)
}

func forkCluster(s *State, r *membership.ForkCluster) metastore.Answer {
	original := s.nodes.ClusterID()
	if err := s.nodes.Fork(r); err != nil {
		return metastore.Reject(err)
	}
	if original != r.ClusterID {
		putSweep(s, s.sweep.Fork(original, r.RequestID))
	}
	return s.Accepted(nil)
}
