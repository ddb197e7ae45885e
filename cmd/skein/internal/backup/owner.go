package backup

import (
	"context"

	"skein/cmd/skein/internal/backupstore"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// ownerPrefix and a cluster's id name a file that each base backup to a bucket renews. A listing shows it even in cold storage.
const ownerPrefix = "owner-"

func (l *location) markOwner(ctx context.Context, m *manifest) error {
	if m.Chain == nil || !store.IsObject(l.root) {
		return nil
	}
	return l.store.Mark(ctx, ownerPrefix+m.cluster(), []byte(m.cluster()+"\n"))
}

// checkColdOwner stands in for checkOwner if all that names the owner is cold. Another cluster would prune the owner's archive.
func (l *location) checkColdOwner(ctx context.Context, cluster string, cold error) error {
	var newest backupstore.Entry
	err := l.store.Walk(ctx, "", ownerPrefix+"*", func(e backupstore.Entry) error {
		if e.Modified >= newest.Modified {
			newest = e
		}
		return nil
	})
	if err != nil || newest.Name == ownerPrefix+cluster {
		return err
	}
	return sqlstate.New(sqlstate.ObjectInUse, "%s may have backups of another cluster: %s", l.root, brief(cold)).
		WithHint("Give each cluster a folder of its own. If the backups are this cluster's, retrieve that object first.")
}
