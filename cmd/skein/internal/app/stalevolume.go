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

// replaceStaleVolume returns once the directory is not marked as stale by an earlier start. A new fork accepts any
// directory.
func (m *setMember) replaceStaleVolume(ctx context.Context, report func(error)) error {
	stale := consensus.CheckDirectory(m.Data)
	id, err := consensus.ReadIdentity(m.Data)
	if !staleVolume(stale) || err != nil || m.Fork != "" && m.Fork != id.Fork {
		return nil // The start of the node reports any error.
	}
	m.incarnation = successorOf(id) + uuid.NewString()
	return m.await(ctx, report, func(ctx context.Context) error {
		if !errors.Is(stale, consensus.ErrRolledBack) {
			return waiting{stale}
		}
		return m.replaceRolledBack(ctx)
	})
}

// successorOf returns the prefix of the incarnation of a node that replaces a rolled-back node.
func successorOf(id consensus.Identity) string { return fmt.Sprintf("after-%d-", id.Node) }

// replaceRolledBack joins as a new node in place of the directory's. It deletes the old data only after the cluster
// has admitted that node, which the cluster does only if every group has a majority without the old one.
func (m *setMember) replaceRolledBack(ctx context.Context) error {
	const stale = "the data directory is older than the cluster knows it, so this worker does not vote, and must join as a new node"
	if err := m.findZone(ctx); err != nil {
		return waiting{err}
	}
	s := m.peerStatus(ctx)
	id, own := m.ownRecord(s.newest)
	if own.ID == 0 {
		return waitFor(stale + "; no worker of its cluster answers")
	}
	// An earlier attempt may have been admitted, and have lost the answer or crashed.
	occupant, _ := membership.Occupant(s.newest.Nodes, m.applicant())
	if own.State == metastore.NodeRemoved && !strings.HasPrefix(occupant.Incarnation, successorOf(id)) {
		m.removed = true
		return nil
	}
	reply, err := m.enroll(ctx, s, stale)
	if err != nil {
		return err
	}
	if err := consensus.DiscardDirectory(m.Data, id); errors.Is(err, consensus.ErrForeignDirectory) {
		return waitFor(stale+": %w", err)
	} else if err != nil {
		return err
	}
	return reply.Provision(m.Data)
}
