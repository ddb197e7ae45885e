package consensus

import (
	"context"

	"skein/internal/metastore"
	"skein/internal/privilege"
)

// initPrivileges enables privileges in a new cluster, if the configuration asks for it. Call it only while the cluster
// has no signing key. Nobody can log in before the first start has added that key, so no user ever gets unrestricted
// access.
func (n *Node) initPrivileges(ctx context.Context, snapshot *metastore.MetaSnapshot) error {
	if !n.cfg.InitPrivileges || snapshot.Policy != nil || len(snapshot.Tables) > 0 {
		return nil
	}
	// All founders use one request id, so that a slow one cannot undo a later GRANT.
	_, err := n.meta.command(ctx, metastore.ChangeAccess{RequestID: "init-privileges", Actor: privilege.System, Change: privilege.Change{
		Action: privilege.OnRoles, Revoke: true, Roles: []string{privilege.AllAccess}, Grantees: []string{privilege.Public},
	}})
	if err == nil {
		n.log.Info("the cluster is founded with privileges on")
	}
	return err
}
