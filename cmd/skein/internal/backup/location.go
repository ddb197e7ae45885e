package backup

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"sync"
	"time"

	"skein/cmd/skein/internal/backupstore"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// A location holds
//
//	manifest-TIME.json                     for each complete backup
//	data/SCHEMA.TABLE/KEY-COPY.arrow       rows or deletions, which backups share
//	data/SCHEMA.TABLE/KEY-COPY.ids         the row ids of a file, under a name that release 0.6 does not remove
//	data/SCHEMA.TABLE/KEY-COPY.arrow.done  the entry of a file that no manifest lists yet
//	owner-CLUSTER                          in a bucket with an archive or several backups
//	successor.json                         after a restore with TakeOver
//	sweep-RANDOM.json, archive/            which belong to package archive
//
// An encrypted location has data/TABLE_ID/KEY-COPY.arrow.age instead, and the markers of package backupstore.
// A backup removes only files whose names have these forms, or those of their unfinished uploads. The name
// of an upload is cut short, within a suffix.
var (
	manifestName = regexp.MustCompile(`^manifest-\d{8}T\d{6}\.\d{3}Z\.json$`)
	dataName     = regexp.MustCompile(`^data/[^/]+/\.?[0-9a-f]{32}(-[0-9a-f]{8})?\.(arrow(\.age)?(\.done)?|ids|(arrow|ids)[.a-z]*\.\w+\.tmp)$`)
)

const (
	manifestTime = "20060102T150405.000Z"
	doneSuffix   = ".done"
)

// location is a folder or an S3 prefix with backups. It may have any number of data files, so nothing
// holds a list of them.
type location struct {
	root  string // ends in a slash
	store *backupstore.Store
	// manifests are the names of the complete backups, the oldest first.
	manifests []string
}

// OpenStore opens the location with the keys. With create, it makes a missing folder.
func (o Options) OpenStore(create bool) (*backupstore.Store, error) {
	return backupstore.Open(backupstore.Config{Location: o.Location, S3: o.S3, Keys: o.Keys, Create: create})
}

// openLocation opens the store and lists the manifests.
func openLocation(ctx context.Context, o Options, create bool) (*location, error) {
	s, err := o.OpenStore(create)
	if err != nil {
		return nil, err
	}
	l := &location{root: s.Root(), store: s}
	l.manifests, err = l.listManifests(ctx)
	if err != nil {
		l.store.Close()
		// The store's own hints name the settings of a server.
		if failure := (*sqlstate.Error)(nil); store.IsObject(l.root) && errors.As(err, &failure) {
			return nil, failure.WithHint("Check that the bucket exists, the --s3-... flags, and SKEIN_S3_SECRET_ACCESS_KEY.")
		}
		return nil, err
	}
	return l, nil
}

func (l *location) listManifests(ctx context.Context) (names []string, _ error) {
	err := l.store.Walk(ctx, "", "manifest-*.json", func(e backupstore.Entry) error {
		if manifestName.MatchString(e.Name) && !backupstore.IsMarker(e.Name) {
			names = append(names, e.Name)
		}
		return nil
	})
	slices.Sort(names)
	return names, err
}

// manifestTimes returns when each manifest was written, by the store's clock.
func (l *location) manifestTimes(ctx context.Context) (map[string]time.Time, error) {
	written := map[string]time.Time{}
	return written, l.store.Walk(ctx, "", "manifest-*.json", func(e backupstore.Entry) error {
		written[e.Name] = time.UnixMilli(e.Modified)
		return nil
	})
}

// walkData visits the data files, their entries and their unfinished uploads.
func (l *location) walkData(ctx context.Context, visit func(backupstore.Entry) error) error {
	return l.store.Walk(ctx, "data/", "*/*", func(e backupstore.Entry) error {
		if dataName.MatchString(e.Name) {
			return visit(e)
		}
		return nil
	})
}

// choose reads and decrypts the manifest with a name, or for "" the latest.
func (l *location) choose(ctx context.Context, name string) (*manifest, error) {
	m, err := l.chooseHeader(ctx, name)
	if err != nil {
		return nil, err
	}
	return m, l.decrypt(m)
}

// chooseHeader is choose without decrypting.
func (l *location) chooseHeader(ctx context.Context, name string) (*manifest, error) {
	names := l.manifests
	switch {
	case len(names) == 0:
		return nil, sqlstate.New(sqlstate.UndefinedFile, "%s has no complete backup, because there is no file manifest-TIME.json", l.root).
			WithHint("Check the path. If a backup was interrupted, run it again.")
	case name == "":
		name = names[len(names)-1]
	case !slices.Contains(names, name):
		return nil, sqlstate.New(sqlstate.UndefinedFile, "%s%s does not exist", l.root, name).WithHint("--list shows the backups.")
	}
	return l.readManifest(ctx, name)
}

// readManifest needs no key. An encrypted manifest lacks its catalog and all names until it is decrypted.
func (l *location) readManifest(ctx context.Context, name string) (*manifest, error) {
	text, err := l.store.Read(ctx, name)
	if err != nil {
		return nil, err
	}
	var m *manifest
	if backupstore.IsDocument(text) {
		m, err = decodeHeader(l.root+name, text)
	} else if m, err = decodeManifest(text); err != nil {
		err = unusableManifest(l.root+name, err)
	}
	if failure := (*sqlstate.Error)(nil); errors.As(err, &failure) {
		err = failure.WithHint("Put back a copy of it, or delete it to give that backup up. --list shows the others.")
	}
	if err != nil {
		return nil, err
	}
	m.name = name
	return m, nil
}

func unusableManifest(url string, why error) error {
	return sqlstate.New(sqlstate.DataCorrupted, "%s cannot be used: %v", url, why)
}

// eachManifest reads those of some manifests that still exist, and visits them one at a time, in any order.
// If one is in cold storage, it fails only after it has visited the others.
func (l *location) eachManifest(ctx context.Context, jobs int, names []string, visit func(*manifest)) error {
	var mu sync.Mutex
	var cold error
	err := each(ctx, jobs, names, func(ctx context.Context, name string) error {
		m, err := l.readManifest(ctx, name)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil:
			visit(m)
		case backupstore.IsCold(err):
			cold = err
		case !wasPruned(err):
			return err
		}
		return nil
	})
	return cmp.Or(err, cold)
}
