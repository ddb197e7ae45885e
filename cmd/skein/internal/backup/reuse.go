package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/files/store"
	"skein/internal/metastore"
)

// bucketReuse bounds the age of reused objects in a bucket whose retention is not known.
const bucketReuse = 30 * 24 * time.Hour

// reuseLimit returns the greatest age of a file that a new backup lists. A bucket's lifecycle rules go by that age,
// and would otherwise take the unchanged rows out of all backups at once.
func (o Options) reuseLimit() time.Duration {
	if store.IsObject(o.Location) {
		return cmp.Or(o.ReuseFor, o.KeepFor, bucketReuse)
	}
	return cmp.Or(o.ReuseFor, o.KeepFor, math.MaxInt64)
}

// findReusable verifies the existing files that the backup may reuse. It runs before the snapshot, whose transaction
// would otherwise be idle for too long.
func (b *backup) findReusable(ctx context.Context, now *metastore.MetaSnapshot) error {
	candidates := map[string]file{}
	if err := b.findCandidates(ctx, now, candidates); err != nil {
		return err
	}
	announced, err := b.to.announced(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(candidates, func(path string, _ file) bool { return announced[path] })
	return each(ctx, b.Jobs, slices.Collect(maps.Values(candidates)), func(ctx context.Context, f file) error {
		if err := b.to.store.Check(ctx, f, &b.meter.Progress); err == nil {
			b.accept(f, false)
		} else if ctx.Err() == nil {
			b.note("a file is not reused: %s", brief(err))
		}
		return nil
	})
}

// findCandidates collects for each table the files of the latest backup that has it, and the files
// of interrupted backups. The files of another cluster, those for other recipients, and old ones are no candidates.
func (b *backup) findCandidates(ctx context.Context, now *metastore.MetaSnapshot, candidates map[string]file) error {
	wanted := map[catalog.TableID]bool{}
	for _, t := range now.Tables {
		wanted[t.ID] = true
	}
	for _, name := range slices.Backward(b.to.manifests) {
		m, err := b.to.readManifest(ctx, name)
		if isUnreadable(err) { // Pruning reports damage.
			continue
		} else if err != nil {
			return err
		}
		if m.cluster() != now.ClusterID || m.recipients() != b.Keys.Fingerprint() {
			break
		}
		for _, t := range m.Tables {
			if wanted[t.ID] {
				delete(wanted, t.ID)
				for _, f := range t.Files {
					candidates[f.Path] = f
				}
			}
		}
		if m.excludedCount() == 0 || len(wanted) == 0 {
			break
		}
	}
	return b.to.walkData(ctx, func(e backupstore.Entry) error {
		name := e.Name
		if time.Since(time.UnixMilli(e.Modified)) > b.reuseLimit() { // An entry is as old as its file.
			delete(candidates, name)
			return nil
		}
		if !strings.HasSuffix(name, doneSuffix) {
			return nil
		}
		// Without a readable entry, the rows are copied again.
		if text, err := b.to.store.Read(ctx, name); err == nil {
			if f := (file{}); json.Unmarshal(text, &f) == nil && f.Path+doneSuffix == name && f.Encrypted() == b.Keys.Encrypts() {
				candidates[f.Path] = f
			}
		}
		return ctx.Err()
	})
}

// accept records a file that has just passed its check.
func (b *backup) accept(f file, copied bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.checked[keyOf(f)], b.copied[f.Path], b.advanced = f, copied, time.Now()
}

// reusable returns a checked file that has the rows of a chunk, if there is one.
func (b *backup) reusable(k chunk) (file, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f, ok := b.checked[k.key]
	return f, ok && f.Rows == k.rows
}
