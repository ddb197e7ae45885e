package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"skein/internal/files/store"
	"skein/sqlstate"
)

// A location holds
//
//	manifest-TIME.json                     for each complete backup
//	data/SCHEMA.TABLE/KEY-COPY.arrow       which backups share
//	data/SCHEMA.TABLE/KEY-COPY.arrow.done  the entry of a file that no manifest lists yet
//
// A backup removes only files whose names have these forms, or those of their unfinished uploads.
var (
	manifestName = regexp.MustCompile(`^manifest-\d{8}T\d{6}\.\d{3}Z\.json$`)
	dataName     = regexp.MustCompile(`^data/[^/]+/\.?[0-9a-f]{32}(-[0-9a-f]{8})?\.arrow(\.done)?(\.\w+\.tmp)?$`)
)

const (
	manifestTime = "20060102T150405.000Z"
	doneSuffix   = ".done"
	// maxSmallFile bounds a file that is read into memory.
	maxSmallFile = 1 << 30
)

// location is a folder or an S3 prefix with backups.
type location struct {
	root  string // ends in a slash
	store *store.Store
	// entries are the files as of the last call of list, by their paths beneath root.
	entries map[string]store.Entry
}

// openLocation lists a location. With create, it makes a missing folder, which only its owner
// can read because a manifest has password hashes.
func openLocation(ctx context.Context, o Options, create bool) (l *location, err error) {
	root := o.Location
	if !strings.Contains(root, "://") {
		if root, err = filepath.Abs(root); err == nil && create {
			err = os.MkdirAll(root, 0o700)
		} else if err == nil {
			_, err = os.Stat(root)
		}
		if err != nil {
			return nil, fmt.Errorf("the backup folder cannot be used: %w", err)
		}
	}
	l = &location{root: strings.TrimSuffix(root, "/") + "/"}
	if l.store, err = store.New(store.Config{Roots: []string{root}, S3: o.S3}); err != nil {
		return nil, fmt.Errorf("%s cannot be used: %s", o.Location, strings.TrimPrefix(err.Error(), "file_roots: "))
	}
	if err := l.list(ctx); err != nil {
		l.store.Close()
		// The store's own hints name the settings of a server.
		if failure := (*sqlstate.Error)(nil); strings.HasPrefix(root, "s3://") && errors.As(err, &failure) {
			return nil, failure.WithHint("Check that the bucket exists, the --s3-... flags, and SKEIN_S3_SECRET_ACCESS_KEY.")
		}
		return nil, err
	}
	return l, nil
}

func (l *location) list(ctx context.Context) error {
	l.entries = map[string]store.Entry{}
	for _, part := range [][2]string{{"", "manifest-*.json"}, {"data/", "*/*"}} {
		entries, err := l.store.ListFolder(ctx, l.root+part[0], part[1], nil)
		if err != nil {
			return err
		}
		for _, e := range entries {
			l.entries[strings.TrimPrefix(e.URL, l.root)] = e
		}
	}
	return nil
}

// manifests lists the complete backups, the oldest first.
func (l *location) manifests() (names []string) {
	for name := range l.entries {
		if manifestName.MatchString(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// choose reads the manifest with a name, or for "" the latest.
func (l *location) choose(ctx context.Context, name string) (*manifest, error) {
	names := l.manifests()
	switch {
	case len(names) == 0:
		return nil, sqlstate.New(sqlstate.UndefinedFile, "%s has no complete backup, because there is no file manifest-TIME.json", l.root).
			WithHint("Check the path. If a backup was interrupted, run it again.")
	case name == "":
		name = names[len(names)-1]
	case !slices.Contains(names, name):
		return nil, sqlstate.New(sqlstate.UndefinedFile, "%s%s does not exist", l.root, name).WithHint("--list shows the backups.")
	}
	text, err := l.read(ctx, name)
	if err != nil {
		return nil, err
	}
	m, err := decodeManifest(text)
	if err != nil {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "%s%s cannot be used: %v", l.root, name, err).WithHint("Put back a copy of it, or delete it to give that backup up. --list shows the others.")
	}
	m.name = name
	return m, nil
}

// chooseRepaired is choose. It replaces each lost file by another backup's copy of the same rows.
func (l *location) chooseRepaired(ctx context.Context, name string) (*manifest, error) {
	m, err := l.choose(ctx, name)
	if err != nil || !slices.ContainsFunc(m.files(), func(f file) bool { return l.has(f) != nil }) {
		return m, err
	}
	copies := map[string]file{}
	for _, name := range l.manifests() {
		other, err := l.choose(ctx, name)
		if sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
			continue
		} else if err != nil {
			return nil, err
		}
		l.addIntact(copies, other.files())
	}
	for _, t := range m.Tables {
		for i, f := range t.Files {
			if other, ok := copies[f.key()]; ok && l.has(f) != nil {
				t.Files[i] = other
			}
		}
	}
	return m, nil
}

// addIntact adds the files that exist with their size to a map by key.
func (l *location) addIntact(byKey map[string]file, files []file) {
	for _, f := range files {
		if l.has(f) == nil {
			byKey[f.key()] = f
		}
	}
}

func (l *location) open(ctx context.Context, name string) (io.ReadCloser, error) {
	f, err := l.store.File(l.entries[name])
	if err != nil {
		return nil, err
	}
	return f.OpenRange(ctx, 0, f.Size())
}

func (l *location) read(ctx context.Context, name string) ([]byte, error) {
	r, err := l.open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, maxSmallFile))
}

func (l *location) write(ctx context.Context, name string, text []byte) error {
	w, err := l.store.Create(ctx, l.root+name)
	if err != nil {
		return err
	}
	defer w.Abort()
	if _, err := w.Write(text); err != nil {
		return err
	}
	return w.Commit()
}

// has reports why a file is not there with its size, or nil.
func (l *location) has(f file) error {
	switch e, ok := l.entries[f.Path]; {
	case !ok:
		return l.damaged(f, "is missing")
	case e.Size != f.Bytes:
		return l.damaged(f, fmt.Sprintf("has %d bytes instead of %d", e.Size, f.Bytes))
	}
	return nil
}

func (l *location) damaged(f file, how string) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the backup is damaged: %s%s %s", l.root, f.Path, how).
		WithHint("Put back a copy of the file. Or delete it and take a new backup, which writes it again if those rows are unchanged.")
}

// checkedFile reads a data file, and fails at its end unless the checksum matches.
type checkedFile struct {
	io.ReadCloser
	from  *location
	file  file
	sum   hash.Hash
	meter *meter
}

func (l *location) openChecked(ctx context.Context, f file, m *meter) (*checkedFile, error) {
	if err := l.has(f); err != nil {
		return nil, err
	}
	r, err := l.open(ctx, f.Path)
	return &checkedFile{r, l, f, sha256.New(), m}, err
}

func (c *checkedFile) Read(p []byte) (int, error) {
	n, err := c.ReadCloser.Read(p)
	c.sum.Write(p[:n])
	c.meter.bytes.Add(int64(n))
	if err == io.EOF && hex.EncodeToString(c.sum.Sum(nil)) != c.file.SHA256 {
		err = c.from.damaged(c.file, "does not match its checksum")
	}
	return n, err
}
