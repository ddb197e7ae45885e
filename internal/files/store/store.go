// Package store gives a server access to files: in local folders and in S3-compatible
// object stores, and only beneath the roots that its operator has listed.
//
// A path is absolute, relative to the first root, or of the form s3://bucket/key or gs://bucket/key. Paths
// are plain text: they have no percent-encoding, query or user info. A path outside the
// roots is refused before anything is looked up, so errors reveal nothing about it.
package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	"skein/internal/files/source"
	"skein/sqlstate"
)

// Config is the part of a server's configuration that a Store needs.
type Config struct {
	// Roots are local folders, and s3://bucket/prefix and gs://bucket/prefix URLs. In the name of a
	// bucket, * stands for any characters.
	Roots []string
	// Private are local files and folders that stay inaccessible even beneath a root.
	Private []string
	// PrivateMarker is a file name. A local folder that holds such a file is private too.
	PrivateMarker string
	// ColdBuckets, if not nil, returns the folders and s3://bucket/prefix URLs that hold cold rows. They stay inaccessible
	// even beneath a root, because their objects would bypass grants and policies.
	ColdBuckets func() []string
	// S3 has the settings of the S3 roots that S3Roots lacks.
	S3      S3
	S3Roots []S3Root
	// Personal is for a server whose only clients are its own user. Relative paths then start at the directory of From,
	// or at the home directory after "~/". Without Roots, every file and bucket is accessible.
	Personal bool
}

// Store lists, reads and writes files. It is safe for concurrent use. A nil Store has no
// roots.
type Store struct {
	roots    []root
	patterns []*bucketPattern
	clients  []*http.Client
	cache    *snapshotCache // may be nil
	cold     coldBuckets

	personal        bool
	directory, home string     // They end in a slash, and are "" if unknown.
	buckets         *anyBucket // nil unless every bucket is accessible
}

// root is a folder that the operator has listed.
type root struct {
	prefix string // ends in a slash
	backend
}

// backend is the file system or a bucket. Its methods take paths that resolve returned.
type backend interface {
	// stat describes a file, or reports that url is a folder. It returns an error with
	// the code UndefinedFile if there is neither. Object stores have no folders.
	stat(ctx context.Context, url string) (e Entry, folder bool, err error)
	// list adds the files that l selects.
	list(ctx context.Context, l *listing) error
	open(ctx context.Context, e Entry, offset, length int64) (io.ReadCloser, error)
	create(ctx context.Context, url string) (Upload, error)
	writeNew(ctx context.Context, url string, data []byte) error
	move(ctx context.Context, from, to string) error
	remove(ctx context.Context, url string) error
}

// Entry is one version of a file. Two entries are equal only if they have the same content.
type Entry struct {
	URL     string // an absolute path, s3://bucket/key or gs://bucket/key
	Size    int64
	Version string // the modification time of a local file, the ETag of an object
	// Modified is the time of the last change in Unix milliseconds. Stat has only whole seconds for an object.
	Modified int64

	stamp source.Stamp // zero in an entry from another node
}

// Upload is a file that is being written. It is used by one goroutine at a time.
type Upload interface {
	io.Writer
	// Commit makes the file durable and visible, in place of any file of its name. After
	// an error, nothing is left of the upload.
	Commit() error
	// Abort discards the upload. It does nothing after Commit.
	Abort()
}

// RootError says that an entry of Config.Roots cannot be used.
type RootError struct{ Err error }

// Error names the server's setting for the roots.
func (e *RootError) Error() string { return "file_roots: " + e.Err.Error() }

// Unwrap returns the error without the name of the setting.
func (e *RootError) Unwrap() error { return e.Err }

// New checks the configuration and returns its store. It contacts no object store.
func New(c Config) (*Store, error) {
	if err := c.checkS3Roots(); err != nil {
		return nil, err
	}
	c.Private = append(c.S3.SecretFiles(), c.Private...)
	for _, own := range c.S3Roots {
		c.Private = append(c.Private, own.SecretFiles()...)
	}
	s := &Store{cold: c.ColdBuckets}
	local := &fileSystem{private: c.Private, marker: c.PrivateMarker, cold: c.ColdBuckets}
	s.personal = c.Personal
	if s.personal && path.IsAbs(os.Getenv("HOME")) {
		s.home = asFolder(path.Clean(os.Getenv("HOME")))
	}
	if c.Personal && len(c.Roots) == 0 {
		s.buckets, local.whole = newAnyBucket(c.S3), true
		s.roots, s.clients = []root{{"/", local}}, []*http.Client{s.buckets.client}
	}
	for _, text := range c.Roots {
		var err error
		switch scheme, _, isURL := strings.Cut(text, "://"); {
		case text == "":
			err = errors.New("an entry is empty")
		case !isURL:
			var r root
			r, err = local.addRoot(text)
			s.roots = append(s.roots, r)
		case IsObject(text):
			err = s.addBucket(c, text)
		default:
			err = fmt.Errorf("the scheme %q is not supported; give a folder, s3://bucket/prefix or gs://bucket/prefix", scheme)
		}
		if err != nil {
			return nil, &RootError{err}
		}
	}
	if err := s.addGoogleNames(c); err != nil {
		return nil, &RootError{err}
	}
	// A root that is a symbolic link may also be named by its target.
	for _, folder := range local.roots {
		s.roots = append(s.roots, root{folder, local})
	}
	return s, nil
}

// Close closes the idle connections to object stores.
func (s *Store) Close() {
	if s == nil {
		return
	}
	for _, client := range s.clients {
		client.CloseIdleConnections()
	}
}

// Resolve returns the absolute form of a path, with its trailing slash if it has one. It
// fails if the path is not beneath a root, and needs no file to exist.
func (s *Store) Resolve(name string) (string, error) {
	url, _, err := s.resolve(name)
	return url, err
}

func (s *Store) resolve(name string) (string, root, error) {
	if s == nil || len(s.roots)+len(s.patterns) == 0 {
		return "", root{}, sqlstate.New(sqlstate.InsufficientPrivilege, "this server may not access files, because its setting file_roots is empty").
			WithHint("List folders or s3://bucket/prefix URLs in file_roots (--file-roots) of every gateway and worker. For files on the client's machine, use skein load or skein sql -o.")
	}
	if name == "" || strings.Contains(name, "\x00") {
		return "", root{}, sqlstate.New(sqlstate.InvalidParameter, "the path %q is empty or has a NUL character", name)
	}
	url := name
	switch scheme, rest, isURL := strings.Cut(name, "://"); {
	case !isURL || strings.Contains(scheme, "/"):
		if s.personal && !path.IsAbs(name) {
			var err error
			if url, err = s.absolute(name); err != nil {
				return "", root{}, err
			}
		} else if !path.IsAbs(name) {
			if len(s.roots) == 0 {
				return "", root{}, outside(name).WithDetail("A relative path needs a root that is not a pattern.")
			}
			url = s.roots[0].prefix + name
			if IsObject(url) {
				url = s.roots[0].prefix + strings.TrimPrefix(name, "./")
			}
		}
	case strings.EqualFold(scheme, "file") && path.IsAbs(rest):
		url = rest
	case strings.EqualFold(scheme, "s3"), strings.EqualFold(scheme, "gs"):
		url = strings.ToLower(scheme) + "://" + rest
	case s.buckets != nil:
		return "", root{}, sqlstate.New(sqlstate.FeatureNotSupported, "a URL that starts with %s:// is not supported", scheme).
			WithHint("Download the file, or use s3://bucket/key.")
	default:
		return "", root{}, sqlstate.New(sqlstate.InsufficientPrivilege, "a URL that starts with %s:// is not beneath a root in file_roots", scheme).
			WithHint("Use a path on the server, or s3://bucket/key.")
	}
	if _, rest, _ := strings.Cut(url, "://"); IsObject(url) {
		if bucket, _, _ := strings.Cut(rest, "/"); strings.ContainsAny(bucket, "@:?") {
			return "", root{}, sqlstate.New(sqlstate.InsufficientPrivilege, "an S3 URL may have only a bucket and a key beneath a root in file_roots").
				WithHint("Credentials and the endpoint come from the server's settings.")
		}
		if !utf8.ValidString(rest) || strings.ContainsFunc(rest, unicode.IsControl) {
			return "", root{}, sqlstate.New(sqlstate.InvalidParameter, "the S3 URL %q has control characters or invalid UTF-8", url)
		}
		if hasDotSegment(rest) {
			return "", root{}, outside(name).WithDetail(`A key may not have "." or ".." as a segment.`)
		}
	} else if cleaned := s.clean(url); strings.HasSuffix(url, "/") {
		url = asFolder(cleaned)
	} else {
		url = cleaned
	}
	// The longest root wins, so that glob characters in its name are plain text.
	var found root
	for _, r := range s.roots {
		if strings.HasPrefix(asFolder(url), r.prefix) && len(r.prefix) > len(found.prefix) {
			found = r
		}
	}
	for _, p := range s.patterns {
		var err error
		if found, err = p.rootFor(url, found); err != nil {
			return "", root{}, err
		}
	}
	if s.buckets != nil && IsObject(url) {
		var err error
		if found, err = s.buckets.root(bucketOf(url)); err != nil {
			return "", root{}, err
		}
	}
	if found.backend == nil {
		return "", root{}, outside(name)
	}
	if len(url) < len(found.prefix) {
		url = found.prefix
	}
	if IsObject(url) && mayEscape(url[len(found.prefix):]) {
		return "", root{}, outside(name).WithDetail(`The key has an encoded ".." that could lead out of its root.`)
	}
	if s.cold.hasObject(url) {
		return "", root{}, inColdBucket(url)
	}
	return url, found, nil
}

// resolveFile is resolve for a path that must not name a folder.
func (s *Store) resolveFile(name string) (string, root, error) {
	url, r, err := s.resolve(name)
	if err == nil && strings.HasSuffix(url, "/") {
		err = notAFile(url)
	}
	return url, r, err
}

// File returns the file of an entry, which may come from another node. Its reads fail if
// the file no longer has the entry's version.
func (s *Store) File(e Entry) (source.File, error) {
	url, r, err := s.resolveFile(e.URL)
	if err != nil {
		return nil, err
	}
	e.URL = url
	return &file{e, r.backend}, nil
}

type file struct {
	entry   Entry
	backend backend
}

func (f *file) Name() string { return f.entry.URL }
func (f *file) Size() int64  { return f.entry.Size }

func (f *file) OpenRange(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	if offset < 0 || length < 0 || offset > f.entry.Size {
		return nil, sqlstate.New(sqlstate.IOError, "%d bytes at offset %d are outside %s, which has %d bytes", length, offset, f.entry.URL, f.entry.Size)
	}
	return f.backend.open(ctx, f.entry, offset, min(length, f.entry.Size-offset))
}

// Create starts to write a file, and creates the folders above it. The caller must call
// Commit or Abort. Once ctx ends, Write and Commit fail.
func (s *Store) Create(ctx context.Context, name string) (Upload, error) {
	url, r, err := s.resolveFile(name)
	if err != nil {
		return nil, err
	}
	return r.create(ctx, url)
}

// Move renames a file within its file system or bucket. An object is copied and then
// deleted, and must be smaller than 5 GiB.
func (s *Store) Move(ctx context.Context, from, to string) error {
	from, source, err := s.resolveFile(from)
	if err != nil {
		return err
	}
	if to, _, err = s.resolveFile(to); err != nil {
		return err
	}
	if bucketOf(from) != bucketOf(to) {
		return sqlstate.New(sqlstate.InternalError, "%s and %s are in different stores", from, to)
	}
	return source.move(ctx, from, to)
}

// Stat describes a file. It fails with UndefinedFile if there is none.
func (s *Store) Stat(ctx context.Context, name string) (Entry, error) {
	url, r, err := s.resolveFile(name)
	if err != nil {
		return Entry{}, err
	}
	e, folder, err := r.stat(ctx, url)
	if err == nil && folder {
		err = notAFile(url)
	}
	return e, err
}

// Exists reports whether there is a file of a name.
func (s *Store) Exists(ctx context.Context, name string) (bool, error) {
	url, r, err := s.resolveFile(name)
	if err != nil {
		return false, err
	}
	_, folder, err := r.stat(ctx, url)
	return err == nil && !folder, ignoreMissing(err)
}

// Remove deletes a file if it exists.
func (s *Store) Remove(ctx context.Context, name string) error {
	url, r, err := s.resolveFile(name)
	if err != nil {
		return err
	}
	return ignoreMissing(r.remove(ctx, url))
}

// IsObject reports whether a resolved path is in an object store.
func IsObject(url string) bool {
	return strings.HasPrefix(url, s3Scheme) || strings.HasPrefix(url, googleScheme)
}

// bucketOf returns the scheme and the bucket of a resolved path, and "" for a local one.
func bucketOf(url string) string {
	if !IsObject(url) {
		return ""
	}
	scheme, rest, _ := strings.Cut(url, "://")
	bucket, _, _ := strings.Cut(rest, "/")
	return scheme + "://" + bucket
}

func asFolder(url string) string { return strings.TrimSuffix(url, "/") + "/" }

func outside(name string) *sqlstate.Error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, "%s is not beneath a root in the server's setting file_roots", name).
		WithHint("Use a path beneath one of the roots, or add its folder to file_roots of every gateway and worker.")
}

func missing(url string) *sqlstate.Error {
	return sqlstate.New(sqlstate.UndefinedFile, "%s does not exist on the server", url)
}

func isMissing(err error) bool { return sqlstate.CodeOf(err) == sqlstate.UndefinedFile }

func ignoreMissing(err error) error {
	if isMissing(err) {
		return nil
	}
	return err
}

func notAFile(url string) *sqlstate.Error {
	return sqlstate.New(sqlstate.WrongObjectType, "%s is not a regular file", url)
}

func changed(url string) error {
	return sqlstate.New(sqlstate.IOError, "%s changed while it was read", url).
		WithHint("Wait until the file is complete, and try again.")
}
