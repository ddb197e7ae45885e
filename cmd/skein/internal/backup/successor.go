package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"skein/sqlstate"
)

// SuccessorName is the file in which a restore names the cluster that may go on with a location's backups.
const SuccessorName = "successor.json"

// successor lets a restored cluster add backups to those of the cluster that it replaces.
type successor struct {
	Cluster string `json:"cluster_id"`
	// After is the latest manifest at the time of the restore. A later one shows that the former cluster still
	// runs, and that cluster keeps the location.
	After string `json:"after"`
	// Records is the number of the archive's last record at that time. A later record shows the same.
	Records int64 `json:"records,omitempty"`
}

// setSuccessor records a cluster as the location's successor, after a full restore.
func (l *location) setSuccessor(ctx context.Context, cluster string, restored *manifest, whole bool) error {
	if !whole {
		return errors.New("their --keep would delete the last copy of what was not restored; give it another folder")
	}
	survey, err := l.archive().Survey(ctx)
	if err != nil {
		return err
	}
	latest := l.manifests[len(l.manifests)-1]
	if restored.name == latest && restored.Catalog.ClusterID == cluster && (survey.Cluster == "" || survey.Cluster == cluster) {
		return nil
	}
	text, _ := json.Marshal(successor{cluster, latest, survey.Next - 1}) // These types cannot fail.
	if err := l.store.Write(ctx, SuccessorName, text); err != nil {
		return fmt.Errorf("writing %s: %w", SuccessorName, err)
	}
	return nil
}

func (l *location) readSuccessor(ctx context.Context) (successor, error) {
	var s successor
	text, err := l.store.Read(ctx, SuccessorName)
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	return s, err
}

// checkOwner fails unless a cluster may add to the archive, and add a backup after latest, which may be nil.
// Cold is the error of a later manifest that is in cold storage, or nil.
func (l *location) checkOwner(ctx context.Context, cluster string, latest *manifest, cold error) error {
	survey, err := l.archive().Survey(ctx)
	if err != nil {
		return err
	}
	unclaimed := latest == nil && survey.Cluster == ""
	if cold = cmp.Or(cold, survey.Cold); cold != nil && unclaimed {
		return l.checkColdOwner(ctx, cluster, survey.Next > 1, cold)
	}
	ownsBackups := latest != nil && latest.cluster() == cluster
	if (latest == nil || ownsBackups) && (survey.Cluster == "" || survey.Cluster == cluster) {
		return nil
	}
	s, err := l.readSuccessor(ctx)
	archived := survey.Next-1 > s.Records // since the restore
	tookOver := archived && survey.Cluster == s.Cluster
	switch {
	case err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedFile:
		return fmt.Errorf("%s has backups of another cluster, and its %s cannot be read: %w", l.root, SuccessorName, err)
	case tookOver && s.Cluster == cluster, !tookOver && ownsBackups:
		return nil
	case err != nil || s.Cluster != cluster:
		return sqlstate.New(sqlstate.ObjectInUse, "%s has backups of another cluster", l.root).
			WithHint("Give each cluster a folder of its own. A cluster that replaces another may go on in its folder after skein restore --take-over.")
	case archived:
		return sqlstate.New(sqlstate.ObjectInUse, "%s has changes that another cluster archived after this one was restored", l.root).
			WithHint("Give each cluster a folder of its own. To replace the other cluster, stop its follower before the restore.")
	case latest != nil && latest.name > s.After:
		return sqlstate.New(sqlstate.ObjectInUse, "%s has a backup that another cluster took after this one was restored", l.root).
			WithHint("Give each cluster a folder of its own.")
	}
	return nil
}
