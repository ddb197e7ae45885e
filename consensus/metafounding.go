package consensus

import (
	"context"
	"fmt"
	"slices"

	"github.com/lni/dragonboat/v4"

	"skein/catalog"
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
	records := h.cfg.Store.Records(catalog.MetaGroupID)
	g := newGroup(h, catalog.MetaGroupID, uint64(h.cfg.NodeID), h.log.With("group", "meta"))
	machine := newMetaSM(g, records, onChange)
	meta := &Meta{host: h, sm: machine, founding: found}
	meta.blocks = newSequenceBlocks(meta)
	g.nodes = func() map[uint64]catalog.NodeID {
		voters := map[uint64]catalog.NodeID{}
		for _, id := range meta.members() {
			voters[id] = catalog.NodeID(id)
		}
		return voters
	}
	if err := machine.reload(); err != nil {
		return nil, err // Fail here, because dragonboat ends the process if Open fails.
	}
	local := machine.current.Load()
	if err := found.check(h.cfg.NodeID, local); err != nil {
		return nil, err
	}
	h.book.Update(local.Nodes, h.cfg.NodeID, h.cfg.Told)
	group := founding{strict: found.Founders != nil}
	if found.Founders != nil {
		group.members = make(map[uint64]dragonboat.Target, len(found.Founders))
	}
	for _, id := range found.Founders {
		group.members[uint64(id)] = h.book.Target(id)
	}
	g.learner = found.Founders == nil
	alone := found.Standalone && len(found.Founders) == 1
	g.singleReplica.Store(alone)
	g.onlyVoter = !alone && len(found.Founders) == 1 && countVoters(local) <= 1
	if err := h.startGroup(ctx, g, group, records.Applied(), machine); err != nil {
		return nil, fmt.Errorf("starting the meta group: %w", err)
	}
	select {
	case <-g.opened:
	case <-ctx.Done():
		return nil, fmt.Errorf("opening the meta group: %w", context.Cause(ctx))
	}
	h.meta.Store(meta)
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
func (m *Meta) members() []uint64 { return m.founding.voters(m.Local().Nodes) }

// voters lists the nodes that vote, in order. A founder votes from the group's start until its
// removal, although the metadata records its vote only later.
func (f MetaFounding) voters(nodes []metastore.NodeInfo) []uint64 {
	var ids []uint64
	for _, n := range nodes {
		if n.Voter {
			ids = append(ids, uint64(n.ID))
		}
	}
	for _, id := range f.Founders {
		if !slices.ContainsFunc(nodes, func(n metastore.NodeInfo) bool { return n.ID == id && (n.Voter || n.State == metastore.NodeRemoved) }) {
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
