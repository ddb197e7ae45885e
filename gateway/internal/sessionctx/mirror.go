package sessionctx

import (
	"context"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// checkMirrorGate refuses catalog.MirrorSetting while its gate is closed. Only a session with that
// setting can give a table to a mirror.
func (m *Manager) checkMirrorGate(ctx context.Context, setting string) error {
	if strings.ToLower(setting) != catalog.MirrorSetting || m.cluster.Current().Meta.Compatibility.Open(compat.MirroredTables) {
		return nil
	}
	// A gateway that has just started has no metadata yet.
	if snap, err := m.cluster.Fresh(ctx); err != nil || snap.Meta.Compatibility.Open(compat.MirroredTables) {
		return err
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "%s is not available while the cluster's upgrade is not finalized", catalog.MirrorSetting).
		WithHint("Run skein admin upgrade finalize, or CALL skein.finalize_upgrade().")
}

// MayChange fails if the mirror of the table or of the session forbids a change of the table's rows or columns. Any
// session can claim to be a mirror, so the role must own the table too.
func (c *Scope) MayChange(snap *cluster.Snapshot, t *catalog.Table) error {
	if err := t.CheckMirror(c.Mirror); err != nil {
		return err
	}
	if t.Mirror != "" && !c.Access(snap).Owns(t.ACL) {
		return t.MirrorRefusal("change").WithDetail("The session of a mirror must own its tables.")
	}
	return nil
}
