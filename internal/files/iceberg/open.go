// Package iceberg reads the metadata of Apache Iceberg tables, and commits appends to them.
//
// Open and FromMetadata describe a snapshot in the terms of package lake. They read format
// versions 1 to 3. An Append adds Parquet files to a table of version 2, in a folder or a catalog.
// Every file is reached through a store, so a table cannot name files outside the roots.
package iceberg

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"skein/internal/files/lake"
	"skein/internal/files/store"
	"skein/sqlstate"
)

const (
	metadataFolder = "metadata/"
	hintName       = "version-hint.text"
	// MaxMetadataBytes bounds a metadata file, a manifest list and a manifest.
	MaxMetadataBytes = 256 << 20
	// maxSuspects bounds the older metadata files that a statement reads to detect a second table.
	maxSuspects = 8
)

// Open is the lake.Opener for a table's folder or one of its metadata files.
func Open(ctx context.Context, s *store.Store, r lake.Request) (*lake.Table, error) {
	url, err := s.Resolve(r.Path)
	if err != nil {
		return nil, err
	}
	var file store.Entry
	named := strings.HasSuffix(url, ".json") || strings.HasSuffix(url, ".json.gz")
	if named {
		file, err = s.Stat(ctx, url)
	}
	if !named || sqlstate.CodeOf(err) == sqlstate.WrongObjectType {
		file, err = currentFile(ctx, s, asFolder(url), r.Cache)
	}
	if err != nil {
		return nil, err
	}
	return origin{
		key:     timelineKey(file.Key()),
		read:    func(ctx context.Context) (*metadata, error) { return readMetadata(ctx, s, file) },
		movable: true,
	}.open(ctx, s, r)
}

// FromMetadata returns a snapshot of the table whose metadata a catalog has sent. Errors refer to the table as name.
func FromMetadata(ctx context.Context, s *store.Store, name string, data []byte, r lake.Request) (*lake.Table, error) {
	return origin{
		key:  timelineKey(fmt.Sprintf("%q %x", name, sha256.Sum256(data))),
		read: func(context.Context) (*metadata, error) { return parseMetadata(name, data) },
	}.open(ctx, s, r)
}

func atText(at *int64) string {
	if at == nil {
		return "current"
	}
	return strconv.FormatInt(*at, 10)
}

// version is a metadata file in a table's folder.
type version struct {
	store.Entry
	number int64 // unnumbered if the name is only a UUID
	// byRename means that the file is named like v3.metadata.json, and that creating it is the commit. A catalog names
	// its files like 00003-UUID.metadata.json, and commits them itself.
	byRename bool
}

const unnumbered = -1

// versionName tries a UUID first, because its first group may have only digits.
var versionName = regexp.MustCompile(`^(?:[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|v(\d{1,18})|(\d{1,18})-.*?)(?:\.gz)?\.metadata\.json(?:\.gz)?$`)

// listVersions returns the metadata files of a table, newest first, and the number of all files beside them.
func listVersions(ctx context.Context, s *store.Store, folder string) (versions []version, files int, err error) {
	err = s.Walk(ctx, folder+metadataFolder, "*", func(e store.Entry) error {
		if files++; !strings.Contains(path.Base(e.URL), ".metadata.json") {
			return nil
		}
		if match := versionName.FindStringSubmatch(path.Base(e.URL)); match != nil {
			number, err := strconv.ParseInt(match[1]+match[2], 10, 64)
			if err != nil {
				number = unnumbered
			}
			versions = append(versions, version{e, number, match[1] != ""})
		}
		return nil
	})
	if slices.ContainsFunc(versions, func(v version) bool { return v.byRename }) {
		// Hadoop's writer gives a file such a name until it commits it.
		versions = slices.DeleteFunc(versions, func(v version) bool { return v.number == unnumbered })
	}
	slices.SortFunc(versions, func(a, b version) int { return int(b.number - a.number) })
	return versions, files, err
}

// currentFile finds the metadata file that holds the current state of a table's folder. The cache may be nil.
func currentFile(ctx context.Context, s *store.Store, folder string, cache *lake.Cache) (store.Entry, error) {
	// The hint is read first, so that a concurrent commit cannot put it ahead of the listing.
	data, err := readFile(ctx, s, folder+metadataFolder+hintName)
	if err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedFile {
		return store.Entry{}, err
	}
	hint := string(bytes.TrimSpace(data))
	if known, ok := cache.Get(listedKey(folder)).(*listed); ok {
		if file, ok := known.current(ctx, s, folder, hint); ok {
			cache.Put(listedKey(folder), &listed{hint, file, known.at}, len(hint)+len(file.URL))
			return file, nil
		}
		cache.Put(listedKey(folder), nil, 0)
	}
	began := time.Now()
	versions, files, err := listVersions(ctx, s, folder)
	if err != nil {
		return store.Entry{}, err
	}
	file, err := chooseVersion(ctx, s, folder, hint, versions)
	if err == nil && hint != "" && files >= manyMetadataFiles {
		cache.Put(listedKey(folder), &listed{hint, file, began}, len(hint)+len(file.URL))
	}
	return file, err
}

// chooseVersion finds the current one among all metadata files of a folder. The hint may be "".
func chooseVersion(ctx context.Context, s *store.Store, folder, hint string, versions []version) (store.Entry, error) {
	number, err := strconv.ParseInt(hint, 10, 64)
	numeric := err == nil
	renamed := slices.ContainsFunc(versions, func(v version) bool { return v.byRename })
	switch {
	case hint != "" && !numeric:
		if strings.Contains(hint, "/") || len(hint) > 255 {
			return store.Entry{}, damaged(folder+metadataFolder+hintName, "it holds neither a number nor a file name")
		}
		if !strings.Contains(hint, ".metadata.json") {
			hint += ".metadata.json"
		}
		if !renamed || !strings.HasPrefix(hint, "v") {
			return statVersion(ctx, s, versions, folder+metadataFolder+hint)
		}
	case len(versions) == 0:
		return store.Entry{}, sqlstate.New(sqlstate.UndefinedFile, "%s is not an Iceberg table: it has no metadata/*.metadata.json", folder).
			WithHint("Name the folder that holds the folder metadata, or a metadata file.")
	case numeric && !renamed:
		versions = slices.DeleteFunc(versions, func(v version) bool { return v.number != number })
	}
	// A writer updates the hint after its commit, so a newer vN file is current.
	if len(versions) == 0 || numeric && versions[0].number < number {
		return store.Entry{}, damaged(folder+metadataFolder+hintName, "it names version %d, which has no metadata file", number)
	}
	if err := checkUnambiguous(ctx, s, folder, versions); err != nil {
		return store.Entry{}, err
	}
	return statVersion(ctx, s, versions, versions[0].URL)
}

// statVersion describes a metadata file. A listing of local files does not suffice, because it does not follow symbolic links.
func statVersion(ctx context.Context, s *store.Store, listed []version, url string) (store.Entry, error) {
	if at := slices.IndexFunc(listed, func(v version) bool { return v.URL == url }); at >= 0 && store.IsObject(url) && listed[at].Version != "" {
		return listed[at].Entry, nil
	}
	return s.Stat(ctx, url)
}

// checkUnambiguous fails if the first of versions may not be the current one.
func checkUnambiguous(ctx context.Context, s *store.Store, folder string, versions []version) error {
	ambiguous := func(a, b version, why string) error {
		return sqlstate.New(sqlstate.ObjectNotInState, "the current metadata file of the Iceberg table %s is not known", folder).
			WithDetail("%s and %s %s.", path.Base(a.URL), path.Base(b.URL), why).
			WithHint("Name the metadata file, or read the table through its catalog.")
	}
	if other := slices.IndexFunc(versions, func(v version) bool { return v.byRename != versions[0].byRename }); other > 0 {
		return ambiguous(versions[0], versions[other], "were committed in different ways")
	}
	if last := versions[len(versions)-1]; len(versions) > 1 && last.number == unnumbered {
		return ambiguous(versions[0], last, "cannot be ordered by their names")
	}
	if len(versions) > 1 && versions[0].number == versions[1].number {
		return ambiguous(versions[0], versions[1], "have the same version")
	}
	// A number is repeated or skipped after a failed commit or a cleanup, or if a new table has taken the folder.
	var suspects []version
	for i := len(versions) - 1; i > 0 && len(suspects) < maxSuspects; i-- {
		if versions[i].number+1 != versions[i-1].number || i+1 < len(versions) && versions[i].number == versions[i+1].number {
			suspects = append(suspects, versions[i])
		}
	}
	if len(suspects) == 0 {
		return nil
	}
	newest, err := tableID(ctx, s, versions[0].URL)
	if err != nil || newest == "" {
		return err
	}
	for _, v := range suspects {
		if id, err := tableID(ctx, s, v.URL); err != nil {
			return err
		} else if id != "" && id != newest {
			return ambiguous(versions[0], v, "belong to different tables")
		}
	}
	return nil
}

// tableID returns the table's UUID in a metadata file. It returns "" if the file has none, is
// incomplete, or has just been removed.
func tableID(ctx context.Context, s *store.Store, url string) (string, error) {
	e, err := s.Stat(ctx, url)
	if err == nil {
		var m *metadata
		if m, err = readMetadata(ctx, s, e); err == nil {
			return m.UUID, nil
		}
	}
	if code := sqlstate.CodeOf(err); code == sqlstate.UndefinedFile || code == sqlstate.DataCorrupted {
		return "", nil
	}
	return "", err
}

func asFolder(url string) string { return strings.TrimSuffix(url, "/") + "/" }

// storePath turns a location in the metadata into a path of a store.
func storePath(location string) string {
	scheme, rest, _ := strings.Cut(location, ":")
	switch strings.ToLower(scheme) {
	case "s3a", "s3n":
		return "s3:" + rest
	case "file":
		if local := strings.TrimPrefix(rest, "//"); strings.HasPrefix(local, "/") {
			return local
		}
	}
	return location
}

func readFile(ctx context.Context, s *store.Store, url string) ([]byte, error) {
	if store.IsObject(url) {
		r, size, err := s.OpenWhole(ctx, url)
		if err != nil {
			return nil, err
		}
		return readAndClose(r, url, size)
	}
	for attempt := 1; ; attempt++ {
		e, err := s.Stat(ctx, url)
		if err != nil {
			return nil, err
		}
		data, err := readRange(ctx, s, e, 0, e.Size)
		if sqlstate.CodeOf(err) != sqlstate.IOError || attempt == 10 {
			return data, err
		}
		// Every commit replaces the hint.
		if now, statErr := s.Stat(ctx, url); statErr != nil || now == e {
			return nil, err
		}
	}
}

func readRange(ctx context.Context, s *store.Store, e store.Entry, offset, length int64) ([]byte, error) {
	f, err := s.File(e)
	if err != nil {
		return nil, err
	}
	r, err := f.OpenRange(ctx, offset, length)
	if err != nil {
		return nil, err
	}
	return readAndClose(r, e.URL, length)
}

func readAndClose(r io.ReadCloser, url string, length int64) ([]byte, error) {
	defer r.Close()
	if length > MaxMetadataBytes {
		return nil, tooLarge(url)
	}
	data := make([]byte, length)
	_, err := io.ReadFull(r, data)
	return data, err
}

func tooLarge(url string) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "%s has more than %d bytes of metadata", url, MaxMetadataBytes).
		WithHint("Expire old snapshots, and rewrite the table's manifests.")
}

func damaged(url, format string, args ...any) error {
	return sqlstate.New(sqlstate.DataCorrupted, "%s is not valid Iceberg metadata: %s", url, fmt.Sprintf(format, args...)).
		WithHint("Check that the table was copied completely.")
}

func unsupported(url, format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s: %s is not supported", url, fmt.Sprintf(format, args...))
}
