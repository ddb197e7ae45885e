package store

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"skein/sqlstate"
)

// coldBuckets is Config.ColdBuckets. It may be nil.
type coldBuckets func() []string

func (c coldBuckets) locations() []string {
	if c == nil {
		return nil
	}
	return c()
}

// hasObject reports whether a resolved path may lead to an object of cold rows. It ignores the scheme and the endpoint,
// because one store can have several, and it reads the key as the most lenient store or proxy would.
func (c coldBuckets) hasObject(url string) bool {
	if !IsObject(url) {
		return false
	}
	for _, location := range c.locations() {
		if !IsObject(location) {
			continue
		}
		bucket, key := lenientName(url)
		coldBucket, prefix := lenientName(location)
		if bucket == coldBucket && (hasDotSegment(key) || strings.HasPrefix(asFolder(path.Clean("/"+key)), asFolder(path.Clean("/"+prefix)))) {
			return true
		}
	}
	return false
}

func lenientName(url string) (bucket, key string) {
	_, rest, _ := strings.Cut(url, "://")
	bucket, key, _ = strings.Cut(decodeKey(rest), "/")
	return bucket, key
}

// folders returns the locations that are local.
func (c coldBuckets) folders() (folders []string) {
	for _, location := range c.locations() {
		if !IsObject(location) {
			folders = append(folders, location)
		}
	}
	return folders
}

// isFolder reports whether a name is that of a bucket's folder, which need not exist. SQL must not create a missing one, because
// an outage would then look like lost objects.
func (c coldBuckets) isFolder(name string) bool {
	return slices.ContainsFunc(c.folders(), func(folder string) bool { return path.Clean(folder) == name })
}

// hasFolder reports whether a folder without symbolic links is a bucket of cold rows, or lies within one.
func (c coldBuckets) hasFolder(folder string) bool {
	for _, location := range c.folders() {
		if real, err := filepath.EvalSymlinks(location); err == nil && strings.HasPrefix(asFolder(folder), asFolder(real)) {
			return true
		}
	}
	return false
}

func inColdBucket(url string) error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, "%s is in the bucket of cold rows, which SQL cannot access as files", url).
		WithHint("Query the table, or use a path outside the workers' setting bucket.")
}
