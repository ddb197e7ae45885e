package store

import (
	"context"
	"errors"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"skein/internal/files/tableformat"
	"skein/sqlstate"
)

// suspect is a folder that may be a table of a format.
type suspect struct {
	folder string // ends in a slash
	format tableformat.Format
}

// concurrentProbes is how many suspects are checked at once.
const concurrentProbes = 16

// errFound ends a listing that looks for one file.
var errFound = errors.New("found")

// observe notes the metadata folders in a name that the listing has come across.
func (l *listing) observe(name string) {
	for _, f := range tableformat.All {
		if !strings.Contains(name, f.Folder) {
			continue
		}
		if at := strings.Index("/"+name+"/", "/"+f.Folder+"/"); at >= 0 && len(l.suspects) < MaxFiles {
			if l.suspects == nil {
				l.suspects = map[suspect]bool{}
			}
			l.suspects[suspect{l.folder + name[:at], f}] = true
		}
	}
}

// refuseTables fails if a file of a listing, whose entries are sorted, belongs to a table.
// The listing has seen the tables beneath its folder. Those above are looked up, as far as
// the root. A listing inside a table's metadata folder is allowed.
func (r root) refuseTables(ctx context.Context, l *listing) error {
	var suspects []suspect
	for end := len(r.prefix); end <= len(l.folder); end++ {
		for _, f := range tableformat.All {
			if l.folder[end-1] == '/' && !strings.HasPrefix(l.folder[end:], f.Folder+"/") {
				suspects = append(suspects, suspect{l.folder[:end], f})
			}
		}
	}
	for s := range l.suspects {
		at, _ := slices.BinarySearchFunc(l.entries, s.folder, func(e Entry, folder string) int { return strings.Compare(e.URL, folder) })
		if at < len(l.entries) && strings.HasPrefix(l.entries[at].URL, s.folder) {
			suspects = append(suspects, s)
		}
	}
	return r.refuseSuspects(ctx, suspects)
}

// InTable reports whether a path is in the folder of a Delta, Iceberg or Hudi table, at any depth.
func (s *Store) InTable(ctx context.Context, name string) (bool, error) {
	url, r, err := s.resolve(name)
	if err != nil {
		return false, err
	}
	var suspects []suspect
	for end := len(r.prefix); end <= len(url); end++ {
		for _, f := range tableformat.All {
			if url[end-1] == '/' {
				suspects = append(suspects, suspect{url[:end], f})
			}
		}
	}
	if err = r.refuseSuspects(ctx, suspects); sqlstate.CodeOf(err) == sqlstate.FeatureNotSupported {
		return true, nil
	}
	return false, err
}

// refuseSuspects fails with FeatureNotSupported if one of some folders is a table.
func (r root) refuseSuspects(ctx context.Context, suspects []suspect) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentProbes)
	for _, s := range suspects {
		group.Go(func() error {
			probe := newListing(s.folder+s.format.Folder+"/", "*", s.format.Marks)
			probe.stopsAtFirst = true
			switch err := r.list(ctx, probe); {
			case len(probe.entries) > 0:
				return s.format.Refuse(strings.TrimSuffix(s.folder, "/"))
			case sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege, sqlstate.CodeOf(err) == sqlstate.WrongObjectType:
				return nil // Credentials may cover only the folder that was named.
			default:
				return ignoreMissing(err)
			}
		})
	}
	return group.Wait()
}
