package simulation

import (
	"time"

	"skein/catalog"
)

// partition leaves a gateway with one worker.
type partition struct {
	gateway *gatewayNode
	worker  *workerNode
	depth   partitionDepth
}

// partitionDepth says what the worker of a partition has lost.
type partitionDepth string

const (
	losesNothing partitionDepth = "nothing"
	// losesMetaGroup stands for a larger cluster, in which a tablet has its majority on one side
	// and the meta group on the other.
	losesMetaGroup partitionDepth = "the meta group"
	losesAllOthers partitionDepth = "all other nodes"
)

// reaches reports whether messages pass between two processes.
func (s *simulation) reaches(a, b *process) bool {
	if a.isolated || b.isolated {
		return false
	}
	p := s.faults.partition
	if p == nil {
		return true
	}
	inside := func(x *process) bool { return x.name == p.gateway.name || x.name == p.worker.name }
	return inside(a) == inside(b) || p.depth != losesAllOthers && a.name != p.gateway.name && b.name != p.gateway.name
}

// cutOff reports whether a replica reaches no other one of its group.
func (r *replica) cutOff() bool {
	p := r.group.sim.faults.partition
	return r.host.process.isolated || p != nil && p.worker == r.host.worker &&
		(p.depth == losesAllOthers || p.depth == losesMetaGroup && r.group.id == catalog.MetaGroupID)
}

// startPartition cuts a gateway off, with a worker that has rows of a topic. A client on the other
// side goes on, and then one at that gateway, which waits for longer than the gateway waits for a quorum.
func (s *simulation) startPartition() {
	t, side := pick(s.scheduler, s.topics...), s.IntN(gatewayCount)
	tablet := pick(s.scheduler, s.table(t.tables[0]).Tablets...)
	p := &partition{
		gateway: s.gateways[side], worker: s.workers[pick(s.scheduler, tablet.Replicas...).Node-1],
		depth: pick(s.scheduler, losesNothing, losesMetaGroup, losesMetaGroup, losesAllOthers, losesAllOthers),
	}
	s.result.Counts["partitions"]++
	s.tracef("%s reaches only %s, which has lost %s", p.gateway.name, p.worker.name, p.depth)
	s.setPartition(p)
	s.clients.Go(func() {
		s.newSession(s.gateways[(side+1)%gatewayCount], 5*time.Second).work(0, 1, func(t topic) operation { return t.rival })
		s.newSession(p.gateway, 20*time.Second).work(0, 2, func(t topic) operation { return pick(s.scheduler, t.filler, t.filler, t.filler, selectAll) })
		s.tracef("the partition ends")
		s.setPartition(nil)
		s.startReader(s.latency())
	})
}

func (s *simulation) setPartition(p *partition) {
	s.faults.partition = p
	for _, g := range s.groups {
		g.review()
	}
}
