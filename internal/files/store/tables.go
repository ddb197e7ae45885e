package store

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"skein/internal/files/tableformat"
	"skein/sqlstate"
)

// candidate is a folder that may be a table of a format.
type candidate struct {
	folder string // ends in a slash
	format tableformat.Format
}

// concurrentProbes is how many candidates are checked concurrently.
const concurrentProbes = 16

// errFound ends a listing that looks for one file.
var errFound = errors.New("found")

// observe records the metadata folders in a listed name.
func (l *listing) observe(name string) {
	for _, f := range tableformat.All {
		if !strings.Contains(name, f.Folder) {
			continue
		}
		if at := strings.Index("/"+name+"/", "/"+f.Folder+"/"); at >= 0 && len(l.candidates) < MaxFiles {
			if l.candidates == nil {
				l.candidates = map[candidate]bool{}
			}
			l.candidates[candidate{l.folder + name[:at], f}] = true
		}
	}
}

// refuseTables fails if a file of a listing, whose entries are sorted, belongs to a table.
// The listing has seen the tables beneath its folder. Those above are looked up, as far as
// the root. A listing inside a table's metadata folder is allowed.
func (r root) refuseTables(ctx context.Context, l *listing) error {
	above := slices.DeleteFunc(r.candidatesAbove(l.folder), func(s candidate) bool {
		return strings.HasPrefix(l.folder[len(s.folder):], s.format.Folder+"/")
	})
	table, err := r.findTable(ctx, append(above, l.candidatesWithEntries()...))
	if table != nil {
		return table.format.Refuse(strings.TrimSuffix(table.folder, "/"))
	}
	return err
}

// InTable reports whether a path is in the folder of a Delta, Iceberg or Hudi table, at any depth.
func (s *Store) InTable(ctx context.Context, name string) (bool, error) {
	url, r, err := s.resolve(name)
	if err != nil {
		return false, err
	}
	table, err := r.findTable(ctx, r.candidatesAbove(url))
	return table != nil, err
}

// TableOf returns the folder of a Delta, Iceberg or Hudi table that has one of some files, or "". The
// files are beneath folder. It looks as far up as the roots reach, also from the target of a symbolic link.
func (s *Store) TableOf(ctx context.Context, folder string, files []string) (string, error) {
	folder, r, err := s.resolve(folder)
	if err != nil {
		return "", err
	}
	l := newListing(folder, "**", nil)
	l.visit = func(Entry) error { return nil }
	if slices.ContainsFunc(files, func(url string) bool { return strings.Contains(url[len(folder):], "/") }) {
		if err := ignoreMissing(r.list(ctx, l)); err != nil { // It notes the metadata folders.
			return "", err
		}
	}
	for _, url := range slices.Sorted(slices.Values(files)) {
		l.entries = append(l.entries, Entry{URL: url})
	}
	table, err := r.findTable(ctx, l.candidatesWithEntries())
	names := []string{folder}
	if !IsObject(folder) {
		if real, err := filepath.EvalSymlinks(folder); err == nil && asFolder(real) != folder {
			names = append(names, asFolder(real))
		}
	}
	for _, name := range names {
		// Roots may be nested, so each folder above is looked up in its own.
		for end := len(name); end > 0 && table == nil && err == nil; end = strings.LastIndexByte(name[:end-1], '/') + 1 {
			above, r, outside := s.resolve(name[:end])
			if outside != nil || above != name[:end] {
				break
			}
			table, err = r.findTable(ctx, suspectsAt(above))
		}
	}
	if table == nil {
		return "", err
	}
	return strings.TrimSuffix(table.folder, "/"), nil
}

func suspectsAt(folder string) (candidates []candidate) {
	for _, f := range tableformat.All {
		candidates = append(candidates, candidate{folder, f})
	}
	return candidates
}

// candidatesAbove returns the folders from the root down to a path.
func (r root) candidatesAbove(url string) (candidates []candidate) {
	for end := len(r.prefix); end <= len(url); end++ {
		if url[end-1] == '/' {
			candidates = append(candidates, suspectsAt(url[:end])...)
		}
	}
	return candidates
}

// candidatesWithEntries returns the observed candidates that contain entries of the listing. The entries must be
// sorted.
func (l *listing) candidatesWithEntries() (candidates []candidate) {
	for s := range l.candidates {
		at, _ := slices.BinarySearchFunc(l.entries, s.folder, func(e Entry, folder string) int { return strings.Compare(e.URL, folder) })
		if at < len(l.entries) && strings.HasPrefix(l.entries[at].URL, s.folder) {
			candidates = append(candidates, s)
		}
	}
	return candidates
}

// findTable returns one of some folders that is a table, or nil.
func (r root) findTable(ctx context.Context, candidates []candidate) (*candidate, error) {
	var found atomic.Pointer[candidate]
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentProbes)
	for _, s := range candidates {
		group.Go(func() error {
			probe := newListing(s.folder+s.format.Folder+"/", "*", s.format.Marks)
			probe.stopsAtFirst = true
			switch err := r.list(ctx, probe); {
			case len(probe.entries) > 0:
				found.CompareAndSwap(nil, &s)
				return errFound
			case sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege, sqlstate.CodeOf(err) == sqlstate.WrongObjectType:
				return nil // Credentials may cover only the folder that was named.
			default:
				return ignoreMissing(err)
			}
		})
	}
	if err := group.Wait(); found.Load() == nil {
		return nil, err
	}
	return found.Load(), nil
}
