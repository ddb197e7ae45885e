package archive

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
)

// Base is a base backup: the state of the cluster at a boundary between two records.
type Base struct {
	Manifest string `json:"manifest"`
	Chain    string `json:"chain"`
	Moment   int64  `json:"moment"`
	// Next is the number of the record that begins at Moment.
	Next int64 `json:"next"`
}

type baseEntry struct {
	Format int `json:"archive_format"`
	Base
	SHA256 string `json:"manifest_sha256"` // of the whole file
}

func (b Base) path() string { return basesFolder + digits(b.Next) + "-" + b.Manifest }

// AddBase makes a base backup count. Since writing its manifest, the caller must have seen that none of its files
// is Announced, and then that all exist.
func (l *Log) AddBase(ctx context.Context, b Base, manifest []byte) error {
	return l.writeDocument(ctx, b.path(), baseEntry{firstFormat, b, checksum(manifest)})
}

func checksum(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

// checkManifest fails unless the manifest of a base is as it was written.
func (l *Log) checkManifest(ctx context.Context, b Base) error {
	var e baseEntry
	if _, err := l.readDocument(ctx, b.path(), &e); err != nil {
		return err
	}
	text, err := l.store.Read(ctx, b.Manifest)
	if err == nil && checksum(text) != e.SHA256 {
		err = l.damaged(b.Manifest, "does not match its checksum")
	}
	return err
}

// listBases returns the paths of the entries of bases, in the order of the log.
func (l *Log) listBases(ctx context.Context, start int64) (names []string, _ error) {
	err := l.walk(ctx, basesFolder, "*.json", func(e entry) error {
		if e.number >= start {
			names = append(names, e.name)
		}
		return nil
	})
	slices.Sort(names)
	return names, err
}

// readBase reads an entry, and checks that its manifest exists.
func (l *Log) readBase(ctx context.Context, name string) (Base, error) {
	var e baseEntry
	if _, err := l.readDocument(ctx, name, &e); err != nil {
		return Base{}, err
	}
	if e.path() != name {
		return Base{}, l.damaged(name, "describes another base backup")
	}
	found, err := l.store.Exists(ctx, e.Manifest)
	if err == nil && !found {
		err = l.damaged(e.Manifest, "is missing").WithHint("Put back a copy of it, or delete %s to give that base backup up.", name)
	}
	return e.Base, err
}
