package system

import (
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
)

// Feed is what brings new rows to a table or a materialized view, with its progress.
type Feed struct {
	Table *catalog.Table // nil if there is no feed
	Kind  string
	// Name is that of a mirror, or of a consumer's table of offsets.
	Name string
	// Until is the time until which Table has all rows of the feed. It is zero if that is unknown.
	Until time.Time
	// Count is the number of feeds from which Until comes.
	Count int
}

// The kinds of a Feed.
const (
	FedByConsumer = "consumer"
	FedByMirror   = "mirror"
	FedByRefresh  = "refresh"
)

// The lag from which an input holds a rollup up is its freeze_after, within these bounds. An idle consumer commits every 4 seconds.
const minFeedLag, maxFeedLag = 6 * time.Second, time.Hour

// hiddenInput stands for the name of an input on which the reader has no privilege.
const hiddenInput = "a relation that you may not see"

// Exists reports whether f is a feed, and not the zero value.
func (f Feed) Exists() bool { return f.Table != nil }

func (f Feed) lag() time.Duration { return max(walltime.Since(f.Until), 0) }

// holdsUp reports whether the feed is further behind than a rollup's owner can expect.
func (f Feed) holdsUp(rollup *catalog.Table) bool {
	if !f.Exists() {
		return false
	}
	usual := min(max(rollup.Freeze().After, minFeedLag), maxFeedLag)
	if f.Table.Maintained() {
		usual += 2 * f.Table.View.Refresh.Every
	}
	return f.Until.IsZero() || f.lag() > usual
}

// describe names the feed and its time for a role.
func (f Feed) describe(access metastore.Access) string {
	if !access.Sees(f.Table) {
		return hiddenInput
	}
	name := fmt.Sprintf("the %s of %s", f.Kind, f.Table.QualifiedName())
	if f.Until.IsZero() {
		return name + ", which has not said how far it is"
	}
	return fmt.Sprintf("%s, complete until %s UTC", name, f.Until.UTC().Format(time.DateTime))
}

// ShowsFeeds reports whether a system table needs State.Feeds or State.Awaited.
func ShowsFeeds(t *catalog.Table) bool {
	return t.Schema == Schema && t.Name == "feeds" || ShowsRefreshes(t) || ShowsHealth(t)
}

func fillFeeds(s *State, r *rows) {
	if s.Feeds == nil {
		return
	}
	access := s.Meta.AccessOf(s.Role)
	relations := slices.DeleteFunc(slices.Clone(selected(s).tables), func(t *catalog.Table) bool { return t.Temporary != nil || !access.Sees(t) })
	var feeds []Feed
	feeds, r.refusal = s.Feeds(relations)
	if r.refusal != nil {
		return
	}
	for _, f := range feeds {
		r.row().setTable(f.Table).set("kind", f.Kind).set("name", unlessZero(f.Name))
		if !f.Until.IsZero() {
			r.set("complete_until", f.Until).set("lag_seconds", float64(f.lag().Milliseconds())/1000)
		}
	}
}

// awaitedBy returns the feed that is furthest behind for each rollup among some views.
func awaitedBy(s *State, views []*catalog.Table) (map[catalog.TableID]Feed, error) {
	rollups := slices.DeleteFunc(slices.Clone(views), func(t *catalog.Table) bool { return !t.IsRollup() })
	if len(rollups) == 0 || s.Awaited == nil {
		return nil, nil
	}
	return s.Awaited(rollups)
}

// setAwaited sets the columns of skein.materialized_views that say what a rollup waits for.
func setAwaited(r *rows, f Feed, access metastore.Access) {
	switch {
	case !f.Exists():
	case access.Sees(f.Table):
		r.set("waits_for", f.Table.QualifiedName()).set("complete_until", unlessZero(f.Until))
	default:
		r.set("waits_for", hiddenInput)
	}
}

// checkRollups counts all rollups that an input holds up, and names one that the role may see.
func (s healthChecker) checkRollups() finding {
	rollups := slices.DeleteFunc(slices.Clone(metastore.TablesWith(s.Meta, metastore.IsMaintained)), func(t *catalog.Table) bool {
		return t.View.Unpopulated || t.Freeze().Copy || staging.IsSchema(t.Schema)
	})
	awaited, err := awaitedBy(s.State, rollups)
	if err != nil {
		return finding{statusUnknown, nil, "The state of the feeds cannot be read.", "A query of skein.feeds shows the cause."}
	}
	waiting := slices.DeleteFunc(rollups, func(t *catalog.Table) bool { return !awaited[t.ID].holdsUp(t) })
	if len(waiting) == 0 {
		return finding{statusOK, 0, "No rollup waits for an input that is behind.", ""}
	}
	f := finding{statusWarning, len(waiting), counted(len(waiting), "rollup waits", "rollups wait") + " for an input that is behind.",
		"Until it catches up, no period freezes, and the rows of open periods do not expire. See waits_for in skein.materialized_views, and skein.feeds."}
	access := s.Meta.AccessOf(s.Role)
	if visible := slices.DeleteFunc(waiting, func(t *catalog.Table) bool { return !access.Sees(t) }); len(visible) > 0 {
		worst := slices.MinFunc(visible, func(a, b *catalog.Table) int { return awaited[a.ID].Until.Compare(awaited[b.ID].Until) })
		f.summary += fmt.Sprintf(" %s waits for %s.", worst.QualifiedName(), awaited[worst.ID].describe(access))
	}
	return f
}
