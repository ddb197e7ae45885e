package store

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"skein/sqlstate"
)

// MaxFiles bounds the files of one listing.
const MaxFiles = 100_000

const globCharacters = `*?[{\`

// List returns the files that pattern names, sorted by URL: one file, all files beneath
// a folder, or the files that match a glob. A name that exists is never read as a glob.
// It fails with UndefinedFile if there are none. It refuses a folder or a glob that yields
// files of a Delta, Iceberg or Hudi table.
//
// keep, unless it is nil, gets the last element of each name that a folder or a glob
// yields, and List omits the files and folders that it rejects. Folders named key=value
// are always kept.
func (s *Store) List(ctx context.Context, pattern string, keep func(name string) bool) ([]Entry, error) {
	url, r, err := s.resolve(pattern)
	if err != nil {
		return nil, err
	}
	plain := s.plainPrefix(url, r)
	glob := strings.IndexAny(url[plain:], globCharacters)
	isFolder := false
	if !strings.HasSuffix(url, "/") {
		var e Entry
		e, isFolder, err = r.stat(ctx, url)
		if err == nil && !isFolder {
			return []Entry{e}, nil
		}
		// S3 answers 403 for a missing key if the credentials may list only a prefix.
		denied := sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege && IsObject(url)
		if err != nil && !isMissing(err) && !denied {
			return nil, err
		}
	}
	statErr := err

	l := s.newListing(asFolder(url), "**", keep)
	if err := ignoreMissing(r.list(ctx, l)); err != nil {
		return nil, err
	}
	if len(l.entries) == 0 && !isFolder && glob >= 0 {
		base := strings.LastIndexByte(url[:plain+glob], '/') + 1
		l = s.newListing(url[:base], url[base:], keep)
		if !doublestar.ValidatePattern(l.pattern) {
			return nil, sqlstate.New(sqlstate.InvalidParameter, "%s does not exist and is not a valid glob", url).
				WithHint(`Close every [ and {, or escape it with \.`)
		}
		if err := ignoreMissing(r.list(ctx, l)); err != nil {
			return nil, err
		}
	}
	switch {
	case len(l.entries) > 0:
		slices.SortFunc(l.entries, func(a, b Entry) int { return cmp.Compare(a.URL, b.URL) })
		if err := r.refuseTables(ctx, l); err != nil {
			return nil, err
		}
		return l.entries, nil
	case glob >= 0:
		return nil, sqlstate.New(sqlstate.UndefinedFile, "no file on the server matches %s", url)
	case statErr != nil:
		return nil, statErr
	}
	return nil, sqlstate.New(sqlstate.UndefinedFile, "there are no data files in %s on the server", url)
}

// ListFolder returns the files beneath a folder that match a glob, in no particular order.
// The folder is plain text and need not exist. A symbolic link beneath it counts as a file.
// See List for keep.
func (s *Store) ListFolder(ctx context.Context, folder, glob string, keep func(name string) bool) ([]Entry, error) {
	url, r, err := s.resolve(folder)
	if err != nil {
		return nil, err
	}
	l := s.newListing(asFolder(url), glob, keep)
	l.linksAsFiles = true
	err = ignoreMissing(r.list(ctx, l))
	return l.entries, err
}

// Walk calls visit for the files that ListFolder would return, however many there are. It stops at
// visit's first error and returns it. visit may remove the files that it has been given.
func (s *Store) Walk(ctx context.Context, folder, glob string, visit func(Entry) error) error {
	url, r, err := s.resolve(folder)
	if err != nil {
		return err
	}
	var failure error
	l := s.newListing(asFolder(url), glob, nil)
	l.linksAsFiles, l.visit = true, func(e Entry) error {
		if failure = visit(e); failure != nil {
			return errFound // The backends reword or skip other errors.
		}
		return nil
	}
	err = ignoreMissing(r.list(ctx, l))
	return cmp.Or(failure, err)
}

// listing selects and collects the files beneath a folder. Its methods take names that
// are relative to the folder.
type listing struct {
	folder  string // ends in a slash
	pattern string
	// segments are the patterns for each level of folders and for the file. It is nil if
	// a slash within braces hides the levels.
	segments     []string
	keep         func(string) bool
	cold         coldBuckets
	linksAsFiles bool
	stopsAtFirst bool
	enteredLink  bool              // a symbolic link has led into a folder
	visit        func(Entry) error // if set, it gets the files in place of entries
	entries      []Entry
	candidates   map[candidate]bool
}

// newListing returns a listing that passes over the objects of cold rows.
func (s *Store) newListing(folder, pattern string, keep func(string) bool) *listing {
	l := newListing(folder, pattern, keep)
	l.cold = s.cold
	return l
}

func newListing(folder, pattern string, keep func(string) bool) *listing {
	if strings.HasSuffix(pattern, "/") {
		pattern += "**/*"
	}
	if strings.HasSuffix(pattern, "/**") { // which alone would match a file in place of its folder
		pattern += "/*"
	}
	l := &listing{folder: folder, pattern: pattern, segments: strings.Split(pattern, "/"), keep: keep}
	if slices.ContainsFunc(l.segments, func(s string) bool { return !doublestar.ValidatePattern(s) }) {
		l.segments = nil
	}
	return l
}

// prefix is the text that every matching name starts with.
func (l *listing) prefix() string {
	return l.pattern[:max(0, strings.IndexAny(l.pattern, globCharacters))]
}

// flat reports whether only files directly in the folder can match.
func (l *listing) flat() bool { return len(l.segments) == 1 && !strings.Contains(l.pattern, "**") }

// enters reports whether a file beneath the subfolder can be selected.
func (l *listing) enters(subfolder string) bool {
	names := strings.Split(subfolder, "/")
	if l.keep != nil && slices.ContainsFunc(names, func(n string) bool { return !strings.Contains(n, "=") && !l.keep(n) }) {
		return false
	}
	for i, name := range names {
		if l.segments == nil || strings.Contains(l.segments[i], "**") {
			return true
		}
		if i == len(l.segments)-1 || !doublestar.MatchUnvalidated(l.segments[i], name) {
			return false
		}
	}
	return true
}

// selects reports whether the file belongs to the listing.
func (l *listing) selects(name string) bool {
	slash := strings.LastIndexByte(name, '/')
	return doublestar.MatchUnvalidated(l.pattern, name) &&
		(l.keep == nil || l.keep(name[slash+1:])) && (slash < 0 || l.enters(name[:slash]))
}

func (l *listing) add(e Entry) error {
	if l.cold.hasObject(e.URL) {
		return nil
	}
	if l.visit != nil {
		return l.visit(e)
	}
	if len(l.entries) == MaxFiles {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "more than %d files in %s match", MaxFiles, l.folder).
			WithHint("Name a subfolder, or use a narrower glob.")
	}
	l.entries = append(l.entries, e)
	if l.stopsAtFirst {
		return errFound
	}
	return nil
}
