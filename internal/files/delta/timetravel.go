package delta

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"strconv"
	"time"

	"skein/internal/files/lake"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// timeline is the unbroken run of commits at the end of a log. Its times are in milliseconds.
type timeline struct {
	log       *segment
	first     int64 // the version of commits[0]
	commits   []store.Entry
	readable  int     // the first commit whose version can be rebuilt
	fileTimes []int64 // of the commits before those with in-commit timestamps; ascending
	stamps    timestampStart
}

// timestampStart is the version and the time from which commits have in-commit timestamps.
type timestampStart struct{ version, time int64 }

// timestampStartKey is the lake.Cache key of a timestampStart: the latest commit.
type timestampStartKey store.Entry

func (s *segment) timeline(ctx context.Context, l *listing) (_ *timeline, err error) {
	t := &timeline{log: s, first: l.latest + 1}
	for ; t.first > 0; t.first-- {
		e, err := s.commit(ctx, l, t.first-1)
		if sqlstate.CodeOf(err) == sqlstate.UndefinedFile {
			break
		} else if err != nil {
			return nil, err
		}
		t.commits = append(t.commits, e)
	}
	if slices.Reverse(t.commits); len(t.commits) == 0 {
		return t, nil
	}
	if t.first > 0 {
		t.readable = len(t.commits)
	}
	for id := range l.checkpoints {
		if id.version >= t.first-1 && l.complete(id) {
			t.readable = min(t.readable, int(max(id.version-t.first, 0)))
		}
	}
	t.stamps, err = s.timestampStart(ctx, l, t.commits[len(t.commits)-1])
	if err != nil {
		return nil, err
	}
	previous := int64(0)
	for _, e := range t.commits[:max(t.stamps.version-t.first, 0)] {
		if e.Modified < 0 {
			return nil, sqlstate.New(sqlstate.ObjectNotInState, "the store reports no modification time for %s", e.URL).WithHint("Name a version of the table.")
		}
		previous = max(e.Modified, previous+1) // Clocks differ, and stores round to seconds.
		t.fileTimes = append(t.fileTimes, previous)
	}
	return t, nil
}

// timestampStart reads the table's latest properties, but only if its latest commit has a timestamp.
func (s *segment) timestampStart(ctx context.Context, l *listing, last store.Entry) (timestampStart, error) {
	if known, ok := s.cache.Get(timestampStartKey(last)).(timestampStart); ok {
		return known, nil
	}
	out := timestampStart{version: l.latest + 1}
	if info, err := s.commitInfo(ctx, last); err != nil || info.InCommitTimestamp == nil {
		return out, err
	}
	latest := &segment{store: s.store, cache: s.cache, table: s.table, version: l.latest}
	var m *metadata
	err := latest.choose(ctx, l)
	if err == nil {
		err = latest.stream(ctx, nil, func(b *block, _ int) error { m = cmp.Or(m, b.metadata); return nil })
	}
	if err != nil || m == nil {
		return out, err
	}
	if on, _ := strconv.ParseBool(m.Configuration["delta.enableInCommitTimestamps"]); on {
		const property = "delta.inCommitTimestampEnablement"
		out.version, err = strconv.ParseInt(cmp.Or(m.Configuration[property+"Version"], "0"), 10, 64)
		if err == nil && out.version > 0 {
			out.time, err = strconv.ParseInt(m.Configuration[property+"Timestamp"], 10, 64)
		}
		if err != nil || out.version < 0 || out.version > l.latest {
			return out, s.damaged("%sVersion or its timestamp is not valid", property)
		}
	}
	s.cache.Put(timestampStartKey(last), out, len(last.URL))
	return out, nil
}

// timeOf returns the time of t.commits[i].
func (t *timeline) timeOf(ctx context.Context, i int) (int64, error) {
	if i < len(t.fileTimes) {
		return t.fileTimes[i], nil
	}
	info, err := t.log.commitInfo(ctx, t.commits[i])
	if err != nil {
		return 0, err
	}
	if info.InCommitTimestamp == nil {
		return 0, t.log.damaged("%s has no inCommitTimestamp", t.commits[i].URL)
	}
	return *info.InCommitTimestamp, nil
}

// versionAt returns the last version that was committed up to a time. l must list the whole log.
func (s *segment) versionAt(ctx context.Context, l *listing, at time.Time) (int64, error) {
	t, err := s.timeline(ctx, l)
	if err != nil {
		return 0, err
	}
	timeOf := func(i int) (ms int64) {
		if err == nil && i < len(t.commits) {
			ms, err = t.timeOf(ctx, i)
		}
		return ms
	}
	// The two kinds of time are not ordered, because a copy of the table has new file times.
	stamped := max(t.readable, len(t.fileTimes))
	from, to := t.readable, stamped
	if stamped < len(t.commits) && at.UnixMilli() >= t.stamps.time {
		from, to = stamped, len(t.commits)
	}
	if n := sort.Search(to-from, func(i int) bool { return timeOf(from+i) > at.UnixMilli() }); n > 0 {
		return t.first + int64(from+n-1), err
	}
	next := timeOf(from)
	if stamped < len(t.commits) {
		next = min(next, timeOf(stamped))
	}
	return 0, cmp.Or(err, lake.NoHistory("the Delta table "+s.table, at, next))
}
