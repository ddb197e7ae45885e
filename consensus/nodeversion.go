package consensus

import (
	"context"
	"fmt"

	"skein/consensus/internal/datadir"
	"skein/internal/base/compat"
)

// followVersion registers the node again whenever the cluster's version has changed, and keeps the spare copy current.
func (n *Node) followVersion(ctx context.Context) {
	for {
		changed := n.meta.sm.version.Next()
		if n.versionToNote() != *n.noted.Load() && !n.registerCurrent(ctx) {
			return
		}
		n.spare.update(n)
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// versionToNote returns the cluster version to record in the directory. It never decreases, even if a recovery has
// rolled the metadata back.
func (n *Node) versionToNote() compat.Cluster {
	known, noted := n.meta.Local().Compatibility, n.noted.Load()
	return compat.Cluster{Active: max(known.Active, noted.Active), Required: max(known.Required, noted.Required)}
}

// noteVersion writes the cluster's version into the directory, and fails if this build is incompatible with it. The
// metadata must be current.
func (n *Node) noteVersion() error {
	version := n.versionToNote()
	if err := version.Admit(fmt.Sprintf("worker %d", n.identity.Node), version.Announced()); err != nil {
		return err
	}
	if version == *n.noted.Load() {
		return nil
	}
	if err := datadir.WriteVersion(n.cfg.DataDir, version); err != nil {
		return err
	}
	if err := useVersion(n.host, version); err != nil {
		return err
	}
	n.noted.Store(&version)
	n.log.Info("recorded the cluster's version in the data directory", "active_version", version.Active, "required_version", version.Required)
	return nil
}

// useVersion acts on a version that the directory has recorded, and that so keeps older builds from opening it.
func useVersion(h *Host, noted compat.Cluster) error {
	h.transport.Require(noted.Required)
	if shared := h.logs.shared; shared != nil && noted.Open(compat.SharedWAL) {
		opening, err := h.logs.store(0).Opening()
		if err != nil {
			return err
		}
		return shared.Enable(opening)
	}
	return nil
}
