package matview

import (
	"context"
	"maps"
	"slices"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/completeness"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sqlstate"
)

// This file connects views with package completeness.

// maxPace bounds the Pace of Dependencies.
const maxPace = time.Minute

// feedsIn returns the configuration of a Reader that reads as a statement in env does.
func (r *Refresher) feedsIn(env txn.Env) completeness.Config {
	return completeness.Config{
		Meta: r.cfg.Transactions.Catalog(env.Tx),
		Query: func(ctx context.Context, root planner.Node, _ constraint.Read, emit func(*columnar.Batch) error) error {
			err := r.query(ctx, env, root, coordinator.Sink{Batch: emit})
			err = r.cfg.Cluster.ReportDropped(ctx, err, coordinator.ScannedTables(root, nil)...)
			if sqlstate.CodeOf(err) == sqlstate.UndefinedTable { // The statement does not name that table.
				return retry.AsStale(err)
			}
			return err
		},
		Recorded: func(ctx context.Context, view *catalog.Table) (catalog.Completeness, error) {
			found, err := r.Checkpoints(ctx, env, 0, []*catalog.Table{view})
			c := found[view.ID]
			if c.Completeness == (catalog.Completeness{}) { // An earlier release has not looked for feeds.
				c.Completeness.Until = c.Started
			}
			return c.Completeness, err
		},
	}
}

// inputsOf returns the inputs of a view with an owner. Its bound query adds those that a function finds only when it is called,
// and the former table of a materialized view that was refreshed since the binding.
func inputsOf(meta *metastore.MetaSnapshot, view *catalog.Table, owner string, query planner.Node) []*catalog.Table {
	inputs := completeness.Inputs(meta, view, owner)
	for _, t := range coordinator.ScannedTables(query, nil) {
		isListed := slices.ContainsFunc(inputs, func(input *catalog.Table) bool { return input.ID == t.ID })
		if !isListed && !t.System && t.AsOf == 0 {
			inputs = append(inputs, t)
		}
	}
	return inputs
}

// snapshotTime returns the time of day of the rows that a statement reads. Timestamps may be far ahead of it.
func (r *Refresher) snapshotTime(env txn.Env) time.Time {
	now := r.cfg.Cluster.Clock.Expiry()
	if env.Tx == nil {
		return now
	}
	return slices.MinFunc([]time.Time{now, hlc.TimeOf(env.Tx.Snapshot.At())}, time.Time.Compare)
}

// readFeeds is the step that records how complete the view is.
func (p *pipeline) readFeeds(ctx context.Context) error {
	cfg := p.feedsIn(p.env)
	cfg.Known = p.last.Offsets
	if cfg.Known == nil {
		cfg.Known = p.former.Offsets
	}
	cfg.Thorough = p.view.IsRollup() && (p.last.Late.Since == 0 || p.last.Completeness == catalog.Completeness{})
	feeds := completeness.NewReader(cfg)
	earliest, err := feeds.Earliest(ctx, inputsOf(cfg.Meta, p.view, p.view.ACL.OwnerName(), p.source))
	p.next.Completeness, p.next.Offsets = completeness.Record(earliest, p.snapshotTime(p.env)), feeds.Offsets()
	return err
}

// Completeness returns what the definition of a materialized view that is not maintained stores about a refresh. It must
// be called before the query runs, whose snapshot is then no earlier.
func (r *Refresher) Completeness(ctx context.Context, env txn.Env, view *catalog.Table, owner string, query planner.Node) (catalog.Completeness, error) {
	cfg := r.feedsIn(env)
	if !cfg.Meta.Compatibility.Open(compat.FeedTimes) {
		return catalog.Completeness{}, nil
	}
	earliest, err := completeness.NewReader(cfg).Earliest(ctx, inputsOf(cfg.Meta, view, owner, query))
	if err != nil || !earliest.Exists() {
		return catalog.Completeness{}, err
	}
	return completeness.Record(earliest, r.snapshotTime(env)), nil
}

// Feeds returns the committed state of the feeds of some relations. It leaves out those that have none.
func (r *Refresher) Feeds(ctx context.Context, state stmtstate.State, relations []*catalog.Table) (list []system.Feed, _ error) {
	err := r.readCommittedFeeds(ctx, state, func(cfg completeness.Config) error {
		list, cfg.Thorough = nil, true
		feeds := completeness.NewReader(cfg)
		for _, t := range committed(cfg.Meta, relations) {
			feed, err := feeds.Of(ctx, t)
			if err != nil {
				return err
			}
			if feed.Exists() {
				list = append(list, feed)
			}
		}
		return nil
	})
	return list, err
}

// Awaited returns the feed that is furthest behind for each of some rollups.
func (r *Refresher) Awaited(ctx context.Context, state stmtstate.State, rollups []*catalog.Table) (map[catalog.TableID]system.Feed, error) {
	checkpoints, err := r.checkpointsOrPlaceholders(ctx, txn.Env{State: state}, 0, rollups)
	if err != nil {
		return nil, err
	}
	known, awaited := completeness.Offsets{}, map[catalog.TableID]system.Feed{}
	for _, c := range checkpoints {
		maps.Copy(known, c.Offsets)
	}
	err = r.readCommittedFeeds(ctx, state, func(cfg completeness.Config) (err error) {
		cfg.Known = known
		feeds := completeness.NewReader(cfg)
		for _, view := range committed(cfg.Meta, rollups) {
			awaited[view.ID], err = feeds.Earliest(ctx, completeness.Inputs(cfg.Meta, view, view.ACL.OwnerName()))
			if err != nil {
				return err
			}
		}
		return nil
	})
	return awaited, err
}

// readCommittedFeeds calls read outside any transaction, and again if a table changes meanwhile.
func (r *Refresher) readCommittedFeeds(ctx context.Context, state stmtstate.State, read func(completeness.Config) error) error {
	return retry.Usual.Do(ctx, r.cfg.Cluster.Pause(state, nil), func(retry.Attempt) (bool, error) {
		err := read(r.feedsIn(txn.Env{State: state}))
		return retry.CanRerun(err), err
	})
}

// committed returns the versions of some relations in meta, without those that it lacks.
func committed(meta *metastore.MetaSnapshot, relations []*catalog.Table) (found []*catalog.Table) {
	for _, t := range relations {
		if now := metastore.VisibleTable(meta, t.ID); now != nil {
			found = append(found, now)
		}
	}
	return found
}

// paceOf returns the Pace of a view's Dependencies. Only a refresh advances the time until which the view is complete.
func paceOf(meta *metastore.MetaSnapshot, view *catalog.Table) (pace time.Duration) {
	for _, above := range metastore.TablesWith(meta, metastore.IsMaintained) {
		wanted := min(above.Freeze().After/10, maxPace)
		if above.IsRollup() && (pace == 0 || wanted < pace) && completeness.IsBeneath(meta, view.ID, above) {
			pace = wanted
		}
	}
	return pace
}
