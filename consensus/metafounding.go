package consensus

import (
	"context"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/consensus/internal/metagroup"
	"skein/internal/metastore"
)

// MetaFounding says how a node enters the meta group.
type MetaFounding struct {
	// Founders are the group's initial members, including this node. It is nil for a node that joined later.
	Founders []catalog.NodeID
	// Named are the nodes listed in the configuration. Each must be a founder or be in the metadata.
	Named []catalog.NodeID
	// Standalone says that the founder is and will be the group's only member.
	Standalone bool
}

// StartMeta starts the local replica of the meta group. onChange is called,
// possibly on several goroutines in turn, with each new version; it must not
// block. StartMeta returns when the replica is open, whether or not there is a
// quorum.
func (h *Host) StartMeta(ctx context.Context, found MetaFounding, onChange func(*metastore.MetaSnapshot)) (*Meta, error) {
	machine := newMetaSM(h, h.cfg.Store.Records(catalog.MetaGroupID), onChange)
	meta := &Meta{host: h, sm: machine, founding: found}
	meta.replica, meta.blocks = &metaReplica{meta: meta}, newSequenceBlocks(meta)
	if err := machine.reload(); err != nil {
		return nil, err // Fail here, because dragonboat ends the process if Open fails.
	}
	local := machine.current.Load()
	if err := found.check(h.cfg.NodeID, local); err != nil {
		return nil, err
	}
	h.book.Update(local.Nodes, h.cfg.NodeID, h.cfg.Told)
	if err := meta.replica.start(ctx); err != nil {
		return nil, err
	}
	h.meta.Store(meta)
	h.background(meta.replica.run)
	return meta, nil
}

func (f MetaFounding) check(own catalog.NodeID, local *metastore.MetaSnapshot) error {
	if f.Founders != nil && !slices.Contains(f.Founders, own) {
		return fmt.Errorf("node %d is not among the meta group's founders", own)
	}
	for _, id := range f.Named {
		if _, ok := local.Node(id); !ok && f.Founders != nil && !slices.Contains(f.Founders, id) {
			return fmt.Errorf("%w: node %d is neither a founder of the cluster nor known to it", ErrMembership, id)
		}
	}
	return nil
}

// members returns the Raft replica ids of the voters, according to the local metadata.
func (m *Meta) members() []uint64 {
	return m.founding.voters(m.Local().Nodes, m.host.registry.Members(catalog.MetaGroupID))
}

// voters lists the replicas that vote, in order, given the ids of all members. A founder votes from the group's start until
// its demotion or removal, although the metadata records its vote only later.
func (f MetaFounding) voters(nodes []metastore.NodeInfo, members []uint64) []uint64 {
	latest := map[catalog.NodeID]uint64{}
	for _, id := range members {
		latest[metagroup.Node(id)] = max(latest[metagroup.Node(id)], id)
	}
	var ids []uint64
	for _, n := range nodes {
		if n.Voter {
			ids = append(ids, max(uint64(n.ID), latest[n.ID]))
		}
	}
	for _, id := range f.Founders {
		recorded := func(n metastore.NodeInfo) bool { return n.ID == id && (n.Voter || n.State == metastore.NodeRemoved) }
		if demoted := latest[id] > uint64(id); !demoted && !slices.ContainsFunc(nodes, recorded) {
			ids = append(ids, uint64(id))
		}
	}
	slices.Sort(ids)
	return ids
}

// countVoters counts the nodes that the metadata records as voters.
func countVoters(s *metastore.MetaSnapshot) int {
	n := 0
	for _, node := range s.Nodes {
		if node.Voter {
			n++
		}
	}
	return n
}
