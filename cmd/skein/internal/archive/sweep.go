package archive

import (
	"context"
	"maps"
	"regexp"
	"slices"

	"skein/cmd/skein/internal/backupstore"
)

// Backups share their data files, so a file that no manifest lists now may be listed by the next one. A sweep therefore
// writes a notice and then reads the manifests, while a backup writes its manifest and then reads the notices. However
// long either pauses, at least one of them sees the other: the sweep spares the file, or the backup does not count.

var noticeName = regexp.MustCompile(`^sweep-[a-z2-7]{16}\.json$`)

// notice names the data files that a sweep may remove at any later time.
type notice struct {
	Format int      `json:"archive_format"`
	Files  []string `json:"files"`
}

// Sweep removes data files of backups. Once they are announced, it calls spare, which must list the manifests anew
// and delete their files from the set.
func (l *Log) Sweep(ctx context.Context, unused map[string]bool, spare func() error) error {
	if len(unused) == 0 {
		return nil
	}
	name := "sweep-" + randomWord() + ".json"
	if err := l.writeDocument(ctx, name, notice{firstFormat, slices.Sorted(maps.Keys(unused))}); err != nil {
		return err
	}
	if err := spare(); err != nil {
		_ = l.store.Remove(ctx, name) // Otherwise DropNotices does, after a later sweep.
		return err
	}
	// After a failure the notice stays, because the store may still carry out the request.
	if err := l.store.Remove(ctx, slices.Sorted(maps.Keys(unused))...); err != nil {
		return err
	}
	return l.store.Remove(ctx, name)
}

// Announced visits the data files that a sweep may still remove. No new backup can rely on them.
func (l *Log) Announced(ctx context.Context, visit func(path string)) error {
	return l.eachNotice(ctx, func(_ string, n notice) error {
		for _, path := range n.Files {
			visit(path)
		}
		return nil
	})
}

// DropNotices removes the notices whose files are all gone. Any other one may belong to a sweep that only pauses.
func (l *Log) DropNotices(ctx context.Context) error {
	return l.eachNotice(ctx, func(name string, n notice) error {
		for _, path := range n.Files {
			if found, err := l.store.Exists(ctx, path); found || err != nil {
				return err
			}
		}
		return l.store.Remove(ctx, name)
	})
}

func (l *Log) eachNotice(ctx context.Context, visit func(name string, n notice) error) error {
	return l.store.Walk(ctx, "", "sweep-*.json", func(e backupstore.Entry) error {
		if !noticeName.MatchString(e.Name) {
			return nil
		}
		var n notice
		switch _, err := l.readDocument(ctx, e.Name, &n); {
		case isMissing(err): // The sweep has ended.
			return nil
		case isCold(err):
			n.Files, err = l.dataUpTo(ctx, e.Modified)
			if err != nil {
				return err
			}
		case isDamage(err):
			return l.damaged(e.Name, "cannot be read").WithHint("Make sure that no other backup to this place runs, and delete the file.")
		case err != nil:
			return err
		}
		return visit(e.Name, n)
	})
}

// dataUpTo returns the data files that a notice which was written at a time may name.
func (l *Log) dataUpTo(ctx context.Context, written int64) (paths []string, _ error) {
	err := l.store.Walk(ctx, dataFolder, "*/*", func(e backupstore.Entry) error {
		if e.Modified <= written {
			paths = append(paths, e.Name)
		}
		return nil
	})
	return paths, err
}
