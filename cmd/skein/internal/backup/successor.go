package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"skein/sqlstate"
)

// successorName is the file in which a restore names the cluster that may go on with a location's backups.
const successorName = "successor.json"

// successor lets a restored cluster add backups to those of the cluster that it replaces.
type successor struct {
	Cluster string `json:"cluster_id"`
	// After is the latest manifest at the time of the restore. A later one shows that the former cluster still
	// runs, and that cluster keeps the location.
	After string `json:"after"`
}

// setSuccessor records a cluster as the location's successor, after a full restore.
func (l *location) setSuccessor(ctx context.Context, cluster string, restored *manifest, whole bool) error {
	if !whole {
		return errors.New("their --keep would delete the last copy of what was not restored; give it another folder")
	}
	latest := l.manifests[len(l.manifests)-1]
	if restored.name == latest && restored.Catalog.ClusterID == cluster {
		return nil
	}
	text, _ := json.Marshal(successor{cluster, latest}) // It has only texts.
	if err := l.store.Write(ctx, successorName, text); err != nil {
		return fmt.Errorf("writing %s: %w", successorName, err)
	}
	return nil
}

// checkSuccessor fails unless a cluster may add a backup after latest, which is a manifest of another cluster.
func (l *location) checkSuccessor(ctx context.Context, cluster, latest string) error {
	var s successor
	text, err := l.store.Read(ctx, successorName)
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	switch {
	case err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedFile:
		return fmt.Errorf("%s has backups of another cluster, and its %s cannot be read: %w", l.root, successorName, err)
	case err != nil || s.Cluster != cluster:
		return sqlstate.New(sqlstate.ObjectInUse, "%s has backups of another cluster", l.root).
			WithHint("Give each cluster a folder of its own. A cluster that replaces another may go on in its folder after skein restore --take-over.")
	case latest > s.After:
		return sqlstate.New(sqlstate.ObjectInUse, "%s has a backup that another cluster took after this one was restored", l.root).
			WithHint("Give each cluster a folder of its own.")
	}
	return nil
}
