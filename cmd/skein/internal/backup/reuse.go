package backup

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// findReusable verifies the existing files that the backup may reuse. It runs before the snapshot, whose transaction
// would otherwise be idle for too long.
func (b *backup) findReusable(ctx context.Context, now *metastore.MetaSnapshot) error {
	candidates := map[file]bool{}
	if err := b.findCandidates(ctx, now, candidates); err != nil {
		return err
	}
	announced, err := b.to.announced(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(candidates, func(f file, _ bool) bool { return announced[f.Path] })
	return each(ctx, b.Jobs, slices.Collect(maps.Keys(candidates)), func(ctx context.Context, f file) error {
		if err := b.to.store.Check(ctx, f, &b.meter.Progress); err == nil {
			b.accept(f, false)
		} else if ctx.Err() == nil {
			b.note("a file is not reused: %s", brief(err))
		}
		return nil
	})
}

// findCandidates collects for each table the files of the latest backup that has it, and the files
// of interrupted backups. The files of another cluster, and those for other recipients, are no candidates.
func (b *backup) findCandidates(ctx context.Context, now *metastore.MetaSnapshot, candidates map[file]bool) error {
	wanted := map[catalog.TableID]bool{}
	for _, t := range now.Tables {
		wanted[t.ID] = true
	}
	for _, name := range slices.Backward(b.to.manifests) {
		m, err := b.to.readManifest(ctx, name)
		if sqlstate.CodeOf(err) == sqlstate.DataCorrupted || wasPruned(err) { // Pruning reports damage.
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
					candidates[f] = true
				}
			}
		}
		if m.excludedCount() == 0 || len(wanted) == 0 {
			break
		}
	}
	return b.to.walkData(ctx, func(e backupstore.Entry) error {
		name := e.Name
		if !strings.HasSuffix(name, doneSuffix) {
			return nil
		}
		// Without a readable entry, the rows are copied again.
		if text, err := b.to.store.Read(ctx, name); err == nil {
			if f := (file{}); json.Unmarshal(text, &f) == nil && f.Path+doneSuffix == name && f.Encrypted() == b.Keys.Encrypts() {
				candidates[f] = true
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
