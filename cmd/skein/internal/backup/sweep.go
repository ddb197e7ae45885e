package backup

import (
	"context"
	"strings"

	"skein/cmd/skein/internal/backupstore"
)

// sweepBatch bounds the names that a sweep holds. Each batch costs two readings of all manifests.
const sweepBatch = 250_000

// sweep removes the abandoned data files that no manifest lists, and the entries of the listed ones. It holds at most
// batch names at a time. A wrong answer of abandoned makes a running backup fail, but damages none.
func (l *location) sweep(ctx context.Context, jobs, batch int, abandoned func(backupstore.Entry) bool) error {
	unused, entries := map[string]bool{}, map[string]bool{}
	spare := func() error {
		names, err := l.listManifests(ctx)
		if err != nil {
			return err
		}
		var obsolete []string
		err = l.eachManifest(ctx, jobs, names, func(m *manifest) {
			for _, f := range m.filesAndIDs() {
				delete(unused, f.Path)
				if entry := f.Path + doneSuffix; entries[entry] {
					delete(entries, entry)
					delete(unused, entry)
					obsolete = append(obsolete, entry)
				}
			}
		})
		if err != nil {
			return err
		}
		return l.store.Remove(ctx, obsolete...)
	}
	flush := func() error {
		defer clear(unused)
		defer clear(entries)
		if err := spare(); err != nil { // No backup could reuse a file that is announced needlessly.
			return err
		}
		return l.archive().Sweep(ctx, unused, spare)
	}
	err := l.walkData(ctx, func(e backupstore.Entry) error {
		if abandoned(e) {
			unused[e.Name] = true
		}
		if strings.HasSuffix(e.Name, doneSuffix) {
			entries[e.Name] = true
		}
		if len(unused)+len(entries) < batch {
			return nil
		}
		return flush()
	})
	if err == nil {
		err = flush()
	}
	if err != nil {
		return err
	}
	return l.archive().DropNotices(ctx)
}
