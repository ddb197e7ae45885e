// Package delta reads the log of a Delta Lake table as a lake.Snapshot.
//
// It implements reader versions 1 to 3 of the protocol. An unsupported reader feature gives an error that names it.
package delta

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"skein/internal/files/lake"
	"skein/internal/files/store"
	"skein/sqlstate"
)

const (
	logFolder = "_delta_log/"
	// maxLogFiles bounds the commits and checkpoint files of a log.
	maxLogFiles = 1_000_000
	// maxHintBytes bounds what is read of _last_checkpoint.
	maxHintBytes = 1 << 20
)

// logName matches a commit, or a checkpoint: classic, with a UUID, or one of several parts.
var logName = regexp.MustCompile(`^(\d{20})\.(?:json|(checkpoint)\.(?:parquet|([0-9a-fA-F-]{36})\.(?:json|parquet)|(\d{10})\.(\d{10})\.parquet))$`)

type listing struct {
	commits     map[int64]store.Entry
	checkpoints map[checkpointID][]store.Entry
	latest      int64 // -1 if there are no files
}

// checkpointID identifies a checkpoint. One version may have several.
type checkpointID struct {
	version int64
	parts   int
	name    string // of a checkpoint with a UUID
}

// segment is a log segment: the checkpoint and the commits that make up one version of the table.
type segment struct {
	store      *store.Store
	cache      *lake.Cache
	table      string // ends in a slash
	version    int64
	checkpoint []store.Entry // may be empty
	commits    []store.Entry // after the checkpoint, newest first
}

// Open implements lake.Opener.
func Open(ctx context.Context, s *store.Store, r lake.Request) (*lake.Table, error) {
	url, err := s.Resolve(r.Path)
	if err != nil {
		return nil, err
	}
	seg := &segment{store: s, cache: r.Cache, table: strings.TrimSuffix(url, "/") + "/"}
	hinted := seg.lastCheckpoint(ctx) // read first, so that the listing must include this checkpoint
	l, err := seg.listFor(ctx, hinted, r)
	if err != nil {
		return nil, err
	}
	switch seg.version = l.latest; {
	case l.latest < 0:
		return nil, sqlstate.New(sqlstate.UndefinedFile, "%s is not a Delta table: it has no commits in %s", url, logFolder).
			WithHint("Name the folder that holds _delta_log.")
	case r.At == nil && hinted > l.latest:
		return nil, seg.damaged("_last_checkpoint names version %d, but the log ends at version %d", hinted, l.latest)
	case r.At != nil && (*r.At < 0 || *r.At > l.latest):
		return nil, sqlstate.New(sqlstate.InvalidParameter, "the Delta table %s has no version %d", url, *r.At).WithHint("Its latest version is %d.", l.latest)
	case r.At != nil:
		seg.version = *r.At
	case r.Ref != "":
		return nil, sqlstate.New(sqlstate.InvalidParameter, "the Delta table %s has no version %q", url, r.Ref).WithHint("A version is a number. The latest is %d.", l.latest)
	case !r.Time.IsZero():
		seg.version, err = seg.versionAt(ctx, l, r.Time)
		if err != nil {
			return nil, err
		}
	}
	if err := seg.choose(ctx, l); err != nil {
		return nil, err
	}
	key := sha256.New()
	for _, e := range slices.Concat(seg.checkpoint, seg.commits) {
		fmt.Fprintln(key, e.Key())
	}
	return &lake.Table{Key: fmt.Sprintf("%x", key.Sum(nil)), Load: seg.load, History: seg.history}, nil
}

// lastCheckpoint returns the version in _last_checkpoint, or -1. The file is optional and is overwritten in place, so a
// failure to read it is not an error.
func (s *segment) lastCheckpoint(ctx context.Context) int64 {
	hint := struct{ Version int64 }{-1}
	r, _, err := s.store.OpenWhole(ctx, s.table+logFolder+"_last_checkpoint")
	if err != nil {
		return -1
	}
	defer r.Close()
	if json.NewDecoder(io.LimitReader(r, maxHintBytes)).Decode(&hint) != nil {
		return -1
	}
	return hint.Version
}

func (s *segment) open(ctx context.Context, e store.Entry) (io.ReadCloser, error) {
	f, err := s.store.File(e)
	if err != nil {
		return nil, err
	}
	return f.OpenRange(ctx, 0, e.Size)
}

// listFor lists the log from the hinted checkpoint on, if that gives the wanted version.
// Otherwise it lists the whole log, as it does on a store that cannot start at a name.
func (s *segment) listFor(ctx context.Context, hinted int64, r lake.Request) (*listing, error) {
	if hinted > 0 && r.Time.IsZero() && (r.At == nil || *r.At >= hinted) {
		l, err := s.list(ctx, fmt.Sprintf("%020d", hinted))
		for id := range l.checkpoints {
			if err == nil && id.version == hinted && l.complete(id) {
				return l, nil
			}
		}
	}
	return s.list(ctx, "")
}

// complete reports whether a checkpoint has all its parts. Writers do not create it atomically
// on all stores.
func (l *listing) complete(id checkpointID) bool {
	files := l.checkpoints[id]
	return len(files) == id.parts && !slices.ContainsFunc(files, func(e store.Entry) bool { return e.Size == 0 })
}

func (s *segment) list(ctx context.Context, after string) (*listing, error) {
	l, files := &listing{commits: map[int64]store.Entry{}, checkpoints: map[checkpointID][]store.Entry{}, latest: -1}, 0
	return l, s.store.WalkAfter(ctx, s.table+logFolder, after, func(e store.Entry) error {
		m := logName.FindStringSubmatch(path.Base(e.URL))
		if m == nil {
			return nil
		}
		version, err := strconv.ParseInt(m[1], 10, 64)
		if err != nil {
			return s.damaged("the version of %s is too large", m[0])
		}
		if files++; files > maxLogFiles {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "the log of the Delta table %s has more than %d files", s.table, maxLogFiles).
				WithHint("Clean up the expired log entries.")
		}
		l.latest = max(l.latest, version)
		if m[2] == "" {
			l.commits[version] = e
			return nil
		}
		id, part := checkpointID{version: version, parts: 1}, 1
		if m[3] != "" || m[5] == "0000000001" {
			id.name = m[0]
		} else if m[5] != "" {
			part, _ = strconv.Atoi(m[4])
			id.parts, _ = strconv.Atoi(m[5])
		}
		if part >= 1 && part <= id.parts {
			l.checkpoints[id] = append(l.checkpoints[id], e)
		}
		return nil
	})
}

// choose selects the newest complete checkpoint up to s.version, and the commits after it.
func (s *segment) choose(ctx context.Context, l *listing) error {
	base := int64(-1)
	for _, id := range slices.SortedFunc(maps.Keys(l.checkpoints), func(a, b checkpointID) int {
		return cmp.Or(cmp.Compare(a.version, b.version), cmp.Compare(a.parts, b.parts), cmp.Compare(a.name, b.name))
	}) {
		if id.version <= s.version && l.complete(id) {
			base, s.checkpoint = id.version, l.checkpoints[id]
		}
	}
	slices.SortFunc(s.checkpoint, func(a, b store.Entry) int { return cmp.Compare(a.URL, b.URL) })
	for version := s.version; version > base; version-- {
		e, err := s.commit(ctx, l, version)
		if sqlstate.CodeOf(err) == sqlstate.UndefinedFile {
			return sqlstate.New(sqlstate.UndefinedFile, "version %d of the Delta table %s cannot be read, because the log lacks commit %d", s.version, s.table, version).
				WithHint("Old commits are removed when they expire. Read a later version, or restore the commit.")
		} else if err != nil {
			return err
		}
		s.commits = append(s.commits, e)
	}
	return nil
}

// commit returns the file of a version. A listing may miss a commit that is added while it runs.
func (s *segment) commit(ctx context.Context, l *listing, version int64) (store.Entry, error) {
	if e, listed := l.commits[version]; listed {
		return e, nil
	}
	return s.store.Stat(ctx, fmt.Sprintf("%s%s%020d.json", s.table, logFolder, version))
}

func (s *segment) damaged(format string, args ...any) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the log of the Delta table %s is damaged: %w", s.table, fmt.Errorf(format, args...))
}
