package backup

import (
	"context"
	"errors"
	"slices"

	"skein/cmd/skein/internal/backupstore"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// ownerPrefix and a cluster's id name a file that backups to a bucket renew. A listing shows it even in cold storage.
const ownerPrefix = "owner-"

// markOwner adds no first mark to a single ordinary backup, which consists of its manifest and its data files as in
// earlier releases. withoutForeign protects that one.
func (l *location) markOwner(ctx context.Context, m *manifest) error {
	if !store.IsObject(l.root) {
		return nil
	}
	if m.Chain == nil && len(l.manifests) == 1 {
		if mark, err := l.newestMark(ctx); err != nil || mark == "" {
			return err
		}
	}
	return l.store.Mark(ctx, ownerPrefix+m.cluster(), []byte(m.cluster()+"\n"))
}

// newestMark returns the name of the file that names the owner, or "".
func (l *location) newestMark(ctx context.Context) (string, error) {
	var newest backupstore.Entry
	err := l.store.Walk(ctx, "", ownerPrefix+"*", func(e backupstore.Entry) error {
		if e.Modified >= newest.Modified {
			newest = e
		}
		return nil
	})
	return newest.Name, err
}

// checkColdOwner stands in for checkOwner if all that names the owner is cold. An archive needs a mark, because
// another cluster would prune it.
func (l *location) checkColdOwner(ctx context.Context, cluster string, hasArchive bool, cold error) error {
	mark, err := l.newestMark(ctx)
	if err != nil || mark == ownerPrefix+cluster || mark == "" && !hasArchive {
		return err
	}
	why := brief(cold)
	if failure := (*sqlstate.Error)(nil); errors.As(cold, &failure) {
		why = failure.Message
	}
	return sqlstate.New(sqlstate.ObjectInUse, "%s may have backups of another cluster: %s", l.root, why).
		WithHint("Give each cluster a folder of its own. If the backups are this cluster's, retrieve that object first.")
}

// withoutForeign leaves out the ordinary backups of other clusters than the latest one's, unless a restore has taken them
// over. A cluster may have been admitted while they were cold.
func (l *location) withoutForeign(ctx context.Context, o Options, all []stored) []stored {
	isForeign := func(s stored) bool { return s.chain == nil && s.cluster != all[len(all)-1].cluster }
	if !store.IsObject(l.root) || !slices.ContainsFunc(all, isForeign) {
		return all
	}
	taken, err := l.readSuccessor(ctx)
	own := slices.DeleteFunc(slices.Clone(all), func(s stored) bool { return isForeign(s) && (err != nil || s.name > taken.After) })
	if n := len(all) - len(own); n > 0 {
		printNote(o, "pruning spares %s of another cluster, for which no readable %s shows a takeover", count(n, "backup"), SuccessorName)
	}
	return own
}
