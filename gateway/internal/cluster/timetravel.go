package cluster

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// LastNamed returns the table that has a name, or else the one that was retired last under it, or nil.
func (s *Snapshot) LastNamed(schema, name string) *catalog.Table {
	if t, ok := s.Meta.TableNamed(schema, name); ok {
		return t
	}
	var last metastore.RetiredTable
	for _, r := range metastore.RetiredNamed(s.Meta, schema, name) {
		if r.At > last.At {
			last = r
		}
	}
	return last.Table
}

// history returns the oldest timestamp that every replica of a stored table serves, and the size
// of its history, as last reported.
func (s *Snapshot) history(stored *catalog.Table) (oldest, bytes uint64) {
	current, ok := s.Meta.Stored(stored.ID)
	if !ok {
		return 0, 0
	}
	for i := range current.Tablets {
		var size uint64
		for _, r := range s.reports {
			if t := r.replicas.find(current.Tablets[i].ID); t != nil {
				oldest, size = max(oldest, t.Oldest), max(size, t.HistoryBytes)
			}
		}
		bytes += size
	}
	return oldest, bytes
}

// pasteTime is the most time that a user is given to paste the timestamp from an error into a new query.
const pasteTime = time.Minute

// HistoryGone returns the error for a read of a named table at a timestamp that is too old. The error names the
// earliest later time for which both the catalog and all tablets have history. HistoryGone returns nil if there is no
// such time, or if the timestamp itself is readable.
func (c *Client) HistoryGone(ctx context.Context, schema, name string, at uint64) *sqlstate.Error {
	snap, now := c.Monitor.RefreshLeaders(ctx), c.Clock.Now()
	oldest := uint64(math.MaxUint64)
	last := snap.LastNamed(schema, name)
	tables := metastore.TablesEverNamed(snap.Meta, schema, name)
	if last != nil {
		tables = append(tables, metastore.TablesOfLineage(snap.Meta, snap.Meta.Lineage(last))...)
	}
	for _, t := range tables {
		named := func(d catalog.FormerDefinition) bool {
			return d.Schema == schema && d.Name == name || last != nil && snap.Meta.Lineage(t) == snap.Meta.Lineage(last)
		}
		// The retention window advances while the user reads the error.
		soon := hlc.TimestampOf(hlc.TimeOf(now).Add(min(snap.Meta.HistoryRetention(t)/10, pasteTime)))
		definitions := snap.Meta.Definitions(t, soon)
		if !slices.ContainsFunc(definitions, named) {
			continue
		}
		rows, _ := snap.history(t)
		for _, d := range definitions {
			if from := max(d.From, rows, at); named(d) && from < d.Until {
				oldest = min(oldest, from)
			}
		}
	}
	if oldest == math.MaxUint64 || oldest == at {
		return nil
	}
	shown := &catalog.Table{Schema: schema, Name: name, AsOf: at}
	return sqlstate.New(sqlstate.ObjectNotInState, "table %s has no history at %s: the oldest time available is %s",
		shown.QualifiedName(), shown.AsOfText(), catalog.TimeText(hlc.TimeOf(oldest))).
		WithHint("The table did not exist yet, or history_retention, VACUUM or a lack of disk space has ended that history. skein.table_history lists what can be read.")
}

// ReportHistoryGone replaces the error of one tablet that has lost its history by that of its table.
func (c *Client) ReportHistoryGone(ctx context.Context, err error, tables []*catalog.Table) error {
	if sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
		return err
	}
	for _, t := range tables {
		if t.AsOf == 0 {
			continue
		}
		snap := c.Monitor.RefreshLeaders(ctx)
		from := cmp.Or(t.ChangesAfter, t.AsOf)
		if oldest, _ := snap.history(t); oldest > from {
			if gone := c.HistoryGone(ctx, t.Schema, t.Name, from); gone != nil && t.ChangesAfter != 0 {
				return ChangesGone(gone)
			} else if gone != nil {
				return gone
			}
		}
	}
	return err
}

// ChangesGone turns the error about a table's history into one for a reader of its changes.
func ChangesGone(history *sqlstate.Error) error {
	return sqlstate.New(sqlstate.ObjectNotInState, "the changes are not available: %s", history.Message).
		WithHint("Copy the table with AS OF SYSTEM TIME, and read the changes from that time on. A longer history_retention lets a reader fall further behind.")
}

// HistoryEnded returns the error for a historical read whose table was removed after the statement was bound.
func HistoryEnded(t *catalog.Table) error {
	return sqlstate.New(sqlstate.ObjectNotInState, "the history of table %s has ended while the statement used it", t.QualifiedName()).
		WithHint("skein.table_history lists what can be read.")
}
