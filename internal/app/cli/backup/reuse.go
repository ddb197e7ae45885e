package backup

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"skein/catalog"
	"skein/consensus"
	"skein/sqlstate"
)

// findCandidates collects the files that may spare a copy: for each table those of the latest backup
// that has it, and those of interrupted backups. It refuses the location of another cluster.
func (b *backup) findCandidates(ctx context.Context, now *consensus.MetaSnapshot) error {
	wanted := map[catalog.TableID]bool{}
	for _, t := range now.Tables {
		wanted[t.ID] = true
	}
	for _, name := range slices.Backward(b.to.manifests) {
		m, err := b.to.readManifest(ctx, name)
		if sqlstate.CodeOf(err) == sqlstate.DataCorrupted { // Pruning reports it.
			continue
		} else if err != nil {
			return err
		}
		if m.Catalog.ClusterID != now.ClusterID {
			return sqlstate.New(sqlstate.ObjectInUse, "%s has backups of another cluster", b.to.root).WithHint("Give each cluster a folder of its own.")
		}
		for _, t := range m.Tables {
			if wanted[t.ID] {
				delete(wanted, t.ID)
				b.addCandidates(t.Files...)
			}
		}
		if len(m.Excluded) == 0 || len(wanted) == 0 {
			break
		}
	}
	return b.to.walkData(ctx, func(name string) error {
		if !strings.HasSuffix(name, doneSuffix) {
			return nil
		}
		// Without a readable entry, the rows are copied again.
		if text, err := b.to.read(ctx, name); err == nil {
			if f := (file{}); json.Unmarshal(text, &f) == nil && f.Path+doneSuffix == name {
				b.addCandidates(f)
			}
		}
		return ctx.Err()
	})
}

func (b *backup) addCandidates(files ...file) {
	for _, f := range files {
		if key := f.key(); !slices.Contains(b.candidates[key], f) {
			b.candidates[key] = append(b.candidates[key], f)
		}
	}
}

// reuse returns a file that has the rows of a chunk and that this run has read in full, if there is one.
func (b *backup) reuse(ctx context.Context, k chunk) (file, bool) {
	b.mu.Lock()
	f, ok := b.checked[k.key]
	b.mu.Unlock()
	if ok {
		return f, true
	}
	for _, f := range b.candidates[k.key] {
		if f.Rows != k.rows {
			continue
		}
		if err := b.to.check(ctx, f, b.meter); err == nil {
			b.accept(f, false)
			return f, true
		} else if ctx.Err() == nil {
			b.note("a file is not reused, and its rows are copied again: %s", brief(err))
		}
	}
	return file{}, false
}
