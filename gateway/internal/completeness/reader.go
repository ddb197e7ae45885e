// Package completeness finds the time until which a table or a materialized view has all rows of its feeds. A feed is a
// consumer, a mirror, or the refreshes of a view. Consumers and mirrors store their time in the transaction that writes
// the rows, so a snapshot has both. docs/internals/view-refresh.md says how rollups use that time.
package completeness

import (
	"context"
	"time"

	"skein/catalog"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/mirrorstate"
	"skein/gateway/system"
	"skein/internal/metastore"
)

// Config holds the dependencies of a Reader.
type Config struct {
	Meta  *metastore.MetaSnapshot
	Query constraint.QueryFunc
	// Recorded returns what the last refresh of a maintained view has stored, or the zero value.
	Recorded func(ctx context.Context, view *catalog.Table) (catalog.Completeness, error)
	// Known has the offsets that an earlier Reader has found.
	Known Offsets
	// Thorough also looks for a renamed table's offsets among those that are named after another existing table.
	Thorough bool
}

// Reader reads the state of each feed at most once. It serves one statement, and is not safe for concurrent use.
type Reader struct {
	cfg       Config
	consumers consumers
	mirrors   *mirrorstate.Times
	feeds     map[catalog.TableID]system.Feed
}

// NewReader returns a Reader.
func NewReader(cfg Config) *Reader {
	return &Reader{cfg: cfg, consumers: newConsumers(cfg), mirrors: mirrorstate.NewTimes(cfg.Meta, cfg.Query), feeds: map[catalog.TableID]system.Feed{}}
}

// Offsets returns the offsets that r has found.
func (r *Reader) Offsets() Offsets { return r.consumers.found }

// Of returns the feed of a stored relation, or the zero value if it has none.
func (r *Reader) Of(ctx context.Context, t *catalog.Table) (feed system.Feed, err error) {
	feed, known := r.feeds[t.ID]
	if known {
		return feed, nil
	}
	r.feeds[t.ID] = feed // A view can reach itself through a policy or a function.
	if t.View != nil {
		feed, err = r.ofView(ctx, t)
	} else {
		feed, err = r.ofTable(ctx, t)
	}
	if feed.Until.Unix() <= 0 {
		feed.Until = time.Time{}
	}
	r.feeds[t.ID] = feed
	return feed, err
}

// Earliest returns the feed that is furthest behind among those of some relations. Its Count covers all of them.
func (r *Reader) Earliest(ctx context.Context, inputs []*catalog.Table) (earliest system.Feed, _ error) {
	for _, t := range inputs {
		feed, err := r.Of(ctx, t)
		if err != nil {
			return system.Feed{}, err
		}
		earliest = earlier(earliest, feed)
	}
	return earliest, nil
}

// maxCount bounds the Count of a feed, which can double with each level of views.
const maxCount = 1 << 30

func earlier(a, b system.Feed) system.Feed {
	count := min(a.Count+b.Count, maxCount)
	if !a.Exists() || b.Exists() && b.Until.Before(a.Until) {
		a = b
	}
	a.Count = count
	return a
}

// Record returns what a refresh stores, given the earliest feed of its inputs and the time of its snapshot.
func Record(earliest system.Feed, now time.Time) catalog.Completeness {
	if earliest.Exists() && earliest.Until.Before(now) {
		now = earliest.Until
	}
	return catalog.Completeness{Until: now.UTC(), Feeds: earliest.Count}
}

func (r *Reader) ofTable(ctx context.Context, t *catalog.Table) (system.Feed, error) {
	mirror, err := r.mirrors.Of(ctx, t)
	if err != nil {
		return system.Feed{}, err
	}
	consumer, err := r.consumers.of(ctx, t)
	return earlier(mirror, consumer), err
}

// ofView returns how far the inputs of a materialized view had come at its last refresh. A view without a schedule and
// without a feed beneath it has no feed, because its owner may never mean to refresh it.
func (r *Reader) ofView(ctx context.Context, view *catalog.Table) (system.Feed, error) {
	inputs, err := r.Earliest(ctx, Inputs(r.cfg.Meta, view, view.ACL.OwnerName()))
	if err != nil {
		return system.Feed{}, err
	}
	recorded := view.View.Completeness
	if view.Maintained() {
		if recorded, err = r.cfg.Recorded(ctx, view); err != nil {
			return system.Feed{}, err
		}
	}
	isScheduled := view.Maintained() && view.View.Refresh.Every > 0
	if !isScheduled && !inputs.Exists() && recorded.Feeds == 0 {
		return system.Feed{}, nil
	}
	feed := system.Feed{Table: view, Kind: system.FedByRefresh, Count: max(inputs.Count, 1)}
	if knewAllFeeds := recorded.Feeds >= inputs.Count; knewAllFeeds {
		feed.Until = Record(inputs, recorded.Until).Until // A seek or a restore can move an input back.
	}
	return feed, nil
}
