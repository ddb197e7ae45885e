package compiler

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/types/widening"
	"skein/sqlstate"
)

// Changes returns the table of the statement's last call of changes(), or nil.
func (st *Statement) Changes() *catalog.Table { return st.reads.past.changes }

// EndedError is the cause of an error of changes() whose table was dropped, replaced or rewritten.
type EndedError struct {
	// Last is the last time up to which the table has changes.
	Last time.Time
}

func (e *EndedError) Error() string { return "its changes end at " + catalog.TimeText(e.Last) }

// Changes resolves a name at both ends of an interval. It fails unless applying the changes to the rows at the start
// yields the rows at the end.
func (c historyCatalog) Changes(ctx context.Context, schema, name string, after, upTo time.Time) (*catalog.Table, error) {
	if after.IsZero() || upTo.IsZero() { // The statement is only described.
		t, err := c.TableAt(ctx, schema, name, upTo)
		if err != nil {
			return nil, err
		}
		return t.ChangesSince(t.AsOf), nil
	}
	if after.After(upTo) {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "changes() starts at %s, which is after its end %s", catalog.TimeText(after), catalog.TimeText(upTo))
	}
	// The client continues from the end, and would never notice a replacement of the table that this call missed. So no
	// catalog change may commit at or below the end from now on.
	client, end := c.compiler.cluster, hlc.TimestampOf(upTo.Add(time.Microsecond))-1
	client.Clock.Observe(end)
	if err := client.Lease.CloseCatalog(ctx, c.sources.env.State, end); err != nil {
		return nil, err
	}
	first, err := c.TableAt(ctx, schema, name, after)
	if gone, ok := errors.AsType[*sqlstate.Error](err); ok && gone.Code == sqlstate.ObjectNotInState {
		return nil, cluster.ChangesGone(gone)
	} else if err != nil {
		return nil, err
	}
	last, err := c.TableAt(ctx, schema, name, upTo)
	meta := client.Current().Meta
	if code := sqlstate.CodeOf(err); err == nil && last.ID != first.ID || code == sqlstate.UndefinedTable || code == sqlstate.ObjectNotInState {
		return nil, nameLost(meta, first, end)
	}
	if err == nil {
		err = checkColumns(meta, first, last)
	}
	if err != nil {
		return nil, err
	}
	c.sources.past.changes = last.ChangesSince(first.AsOf)
	return c.sources.past.changes, nil
}

const copyAgain = "Copy the table again with AS OF SYSTEM TIME, and read the changes from that time on."

// nameLost returns the error for a table that no longer has its name at the end of an interval.
func nameLost(meta *metastore.MetaSnapshot, t *catalog.Table, end uint64) error {
	if r, ok := meta.RetiredByID(t.ID); ok && r.At <= end {
		cause, hint := string(r.Cause), copyAgain
		if r.Restored {
			cause = "restored"
		} else if r.Cause == metastore.TableDropped {
			hint = "After UNDROP TABLE, the changes go on from there."
		}
		return sqlstate.New(sqlstate.ObjectNotInState, "table %s was %s, so %w", t.QualifiedName(), cause, &EndedError{hlc.TimeOf(r.At).Add(-time.Microsecond)}).
			WithHint("%s", hint)
	}
	now, ok := meta.Stored(t.ID)
	if !ok {
		return cluster.HistoryEnded(t)
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "table %s was renamed or dropped between %s and %s", t.QualifiedName(), t.AsOfText(), t.At(end).AsOfText()).
		WithHint("Read the changes up to now, under the name %s.", now.QualifiedName())
}

// checkColumns refuses an interval in which the values under a column name changed without a write.
func checkColumns(meta *metastore.MetaSnapshot, first, last *catalog.Table) error {
	before, ok := columnsAt(meta, first)
	after, ok2 := columnsAt(meta, last)
	if !ok || !ok2 {
		return cluster.HistoryEnded(first)
	}
	for _, now := range after {
		for _, was := range before {
			var what string
			keepsValues := arrow.TypeEqual(was.Type, now.Type) || widening.Widens(now.Type, was.Type)
			switch {
			case was.Name == now.Name && was.ID != now.ID, was.ID == now.ID && !keepsValues:
				what = "was replaced by another column"
			case was.ID == now.ID && !was.SameLabels(now):
				what = "had an enum label renamed"
			default:
				continue
			}
			return sqlstate.New(sqlstate.ObjectNotInState, "column %q of table %s %s between %s and %s, which has changed its rows without a write",
				now.Name, last.QualifiedName(), what, first.AsOfText(), last.AsOfText()).WithHint(copyAgain)
		}
	}
	return nil
}

// columnsAt returns the columns of a historical table with their ids, and with the enum labels of that time.
func columnsAt(meta *metastore.MetaSnapshot, past *catalog.Table) ([]catalog.Column, bool) {
	stored, ok := meta.Stored(past.ID)
	if !ok {
		return nil, false
	}
	definitions := meta.Definitions(stored, past.AsOf)
	at := slices.IndexFunc(definitions, func(d catalog.FormerDefinition) bool { return d.From <= past.AsOf && past.AsOf < d.Until })
	if at < 0 {
		return nil, false
	}
	columns := definitions[at].Over(stored, past.AsOf).Columns
	for i := range columns {
		columns[i].ID = cmp.Or(columns[i].ID, i+1)
	}
	return columns, true
}
