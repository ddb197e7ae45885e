package app

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/google/uuid"

	"skein/consensus"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
)

// staleVolume reports whether a node has stopped because its data directory is a copy, or contradicts the cluster.
func staleVolume(err error) bool {
	return errors.Is(err, consensus.ErrRolledBack) || errors.Is(err, consensus.ErrCopy) || errors.Is(err, consensus.ErrOverwritten)
}

// replaceStaleVolume returns once the directory is neither damaged nor marked as stale by an earlier start. A new fork
// accepts a stale directory.
func (m *provisioner) replaceStaleVolume(ctx context.Context, report func(error)) error {
	stale := consensus.CheckDirectory(m.Data)
	id, err := consensus.ReadIdentity(m.Data)
	usable := !staleVolume(stale) && m.damage == nil
	newFork := m.Fork != "" && m.Fork != id.Fork
	if usable || newFork || err != nil {
		return nil // The start of the node reports any error.
	}
	m.incarnation = successorOf(id) + uuid.NewString()
	return m.await(ctx, report, func(ctx context.Context) error {
		if staleVolume(stale) && !errors.Is(stale, consensus.ErrRolledBack) {
			return waiting{stale}
		}
		return m.replaceNode(ctx)
	})
}

// successorOf returns the prefix of the incarnation of a node that replaces a rolled-back or damaged node.
func successorOf(id consensus.Identity) string { return fmt.Sprintf("after-%d-", id.Node) }

// replaceNode joins as a new node in place of the directory's. It touches the old data only after the cluster has admitted
// that node, which the cluster does only if every group has a majority without the old one. It deletes rolled-back data,
// and keeps damaged data until the rebuild is complete.
func (m *provisioner) replaceNode(ctx context.Context) error {
	stale := "the data directory is older than the cluster knows it"
	if m.damage != nil {
		stale = m.damage.Error()
	}
	stale += ", so this worker does not vote, and must join as a new node"
	if err := m.findZone(ctx); err != nil {
		return waiting{err}
	}
	s := m.peerStatus(ctx)
	id, own := m.ownRecord(s.newest)
	if own.ID == 0 {
		return waitFor("%s; no worker of its cluster answers", stale)
	}
	// An earlier attempt may have been admitted, and have lost the answer or crashed.
	occupant, _ := membership.Occupant(s.newest.Nodes, m.applicant())
	switch removed := own.State == metastore.NodeRemoved; {
	case occupant.ID == own.ID, removed && strings.HasPrefix(occupant.Incarnation, successorOf(id)):
	case removed && m.InSet():
		m.removed = true
		return nil
	case removed:
		return fmt.Errorf("node %d was removed from the cluster; join this machine as a new node, with an empty data directory", own.ID)
	case m.damage != nil:
		return waitFor("%s; start it in the place of node %d, which is at %s and %s", stale, own.ID, own.RaftAddress, own.FlightAddress)
	}
	reply, err := m.enroll(ctx, s, stale)
	if err != nil {
		return err
	}
	if m.damage != nil {
		kept, err := reply.Replace(m.Data, id)
		if err == nil {
			m.damage = nil
			m.log.Warn("the damaged files are kept until all replicas are rebuilt", "folder", kept)
		}
		return err
	}
	if err := consensus.DiscardDirectory(m.Data, id); errors.Is(err, consensus.ErrForeignDirectory) {
		return waitFor("%s: %w", stale, err)
	} else if err != nil {
		return err
	}
	return reply.Provision(m.Data)
}
