package cluster

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/stmtstate"
	"skein/internal/metastore"
	"skein/planner"
)

// Bounded is a Snapshot with which the planner skips tablets by their published bounds. Before such a plan runs, the caller
// must ask Client.UnusableBounds at its timestamp.
type Bounded struct {
	*Snapshot
	// Unusable has the tablets whose bounds are ignored. It may be nil.
	Unusable map[catalog.TabletID]bool
	// Unbounded says that all bounds are ignored.
	Unbounded bool
}

var _ planner.BoundsLocator = Bounded{}

// tableBounds has the bounds in force of one table.
type tableBounds struct {
	planner.TableBounds
	from uint64 // the timestamp from which all of them hold
}

// boundsOf returns nil if no tablet of a table has bounds.
func (s *Snapshot) boundsOf(id catalog.TableID) *tableBounds {
	if len(s.Meta.Bounds) == 0 || s.blind {
		return nil
	}
	if known, ok := s.figures.bounds.Load(id); ok {
		return known.(*tableBounds)
	}
	table, ok := s.Meta.Stored(id)
	if !ok || len(table.Tablets) < 2 {
		return nil
	}
	var all *tableBounds
	for i := range table.Tablets {
		b := metastore.BoundsOf(s.Meta, table.Tablets[i].ID)
		if !b.InForce() {
			continue
		}
		if all == nil {
			all = &tableBounds{TableBounds: planner.TableBounds{Tablets: make([]*catalog.TabletBounds, len(table.Tablets))}}
		}
		all.Tablets[i], all.from = b, max(all.from, b.From)
		for _, c := range b.Columns {
			if !slices.Contains(all.Columns, c.Column) {
				all.Columns = append(all.Columns, c.Column)
			}
		}
	}
	s.figures.bounds.Store(id, all)
	return all
}

// HasBounds reports whether some tablet of a table has bounds.
func (s *Snapshot) HasBounds(id catalog.TableID) bool { return s.boundsOf(id) != nil }

// Bounds implements planner.BoundsLocator. A historical scan gets only the bounds that hold at its time.
func (s Bounded) Bounds(table *catalog.Table) *planner.TableBounds {
	all := s.boundsOf(table.ID)
	if all == nil || s.Unbounded {
		return nil
	}
	earliest := cmp.Or(table.ChangesAfter, table.AsOf, all.from)
	if earliest >= all.from && len(s.Unusable) == 0 {
		return &all.TableBounds
	}
	usable := &planner.TableBounds{Tablets: slices.Clone(all.Tablets), Columns: all.Columns}
	for i, b := range usable.Tablets {
		if b != nil && (earliest < b.From || s.Unusable[b.Tablet]) {
			usable.Tablets[i] = nil
		}
	}
	return usable
}

// BoundedRead is a query that may skip tablets by their bounds.
type BoundedRead struct {
	Planned Bounded
	Scans   []*planner.Scan // see planner.BoundedScans
	At      uint64          // its timestamp
	// Written has the tablets on which it sees uncommitted rows.
	Written map[catalog.TabletID]bool
}

// UnusableBounds returns the tablets whose bounds a query has been planned with, but must not rely on. It returns nil if
// the plan may run.
//
// Bounds hold at a timestamp if they began before it, and no metadata version up to it has lifted them. A row outside them
// commits above that version.
func (c *Client) UnusableBounds(ctx context.Context, state stmtstate.State, r BoundedRead) (map[catalog.TabletID]bool, error) {
	upTo := r.At
	for _, scan := range r.Scans {
		upTo = max(upTo, scan.Table.AsOf)
	}
	confirmed, err := c.metadataUpTo(ctx, state, upTo)
	if err != nil {
		return nil, err
	}
	trusted := confirmed != nil
	unchanged := trusted && confirmed.Version == r.Planned.Version()
	var unusable map[catalog.TabletID]bool
	for _, scan := range r.Scans {
		present := scan.Table.AsOf == 0
		if unchanged && len(r.Written) == 0 && (!present || r.Planned.boundsOf(scan.Table.ID).from <= r.At) {
			continue
		}
		for _, b := range r.Planned.Bounds(scan.Table).Tablets {
			if b == nil {
				continue
			}
			published := unchanged || trusted && b.Equal(metastore.BoundsOf(confirmed, b.Tablet))
			if !published || present && (r.At < b.From || r.Written[b.Tablet]) {
				if unusable == nil {
					unusable = map[catalog.TabletID]bool{}
				}
				unusable[b.Tablet] = true
			}
		}
	}
	return unusable, nil
}

// metadataUpTo returns metadata with every change that precedes a commit at or below a timestamp, including the changes that
// workers make. It returns nil if the meta group has no quorum.
func (c *Client) metadataUpTo(ctx context.Context, state stmtstate.State, timestamp uint64) (*metastore.MetaSnapshot, error) {
	if c.alone && c.localMeta != nil { // The worker shares this clock, so what follows a later change commits above it.
		c.Clock.Observe(timestamp)
		return c.localMeta(), nil
	}
	if timestamp > c.Lease.closed.Load() {
		if err := c.Lease.confirm(ctx, state, timestamp); err != nil || timestamp > c.Lease.closed.Load() {
			return nil, err
		}
	}
	return c.Current().Meta, nil
}
