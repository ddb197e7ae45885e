package txn

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/sqlstate"
)

// Group is one transaction over several tables, with a Writer for each. The caller must
// call exactly one of Commit and Abort, and neither on the writers.
type Group struct {
	manager  *Manager
	txn      string
	snapshot uint64
	writers  []*Writer
	in       *Transaction // that Commit adds to, or nil
}

// BeginGroup starts a transaction whose rows to delete are read at a snapshot. In a
// Transaction it behaves as BeginIn.
func (m *Manager) BeginGroup(ctx context.Context, snapshot uint64) *Group {
	return &Group{manager: m, txn: cluster.NewID(), snapshot: snapshot, in: From(ctx)}
}

// Writer returns the writer of a table.
func (g *Group) Writer(ctx context.Context, table *catalog.Table) (*Writer, error) {
	for _, w := range g.writers {
		if w.table.ID != table.ID {
			continue
		}
		if w.table.Version != table.Version {
			return nil, tabletsChanged(table)
		}
		return w, nil
	}
	w, err := g.manager.BeginIn(With(ctx, g.in), table)
	if err != nil {
		return nil, err
	}
	if g.in == nil {
		w.txn, w.Snapshot, w.grouped = g.txn, g.snapshot, true
	}
	w.DisablePresplit()
	g.writers = append(g.writers, w)
	return w, nil
}

// Commit makes the changes to all tables visible at one timestamp, or none of them.
func (g *Group) Commit(ctx context.Context) error {
	g.writers = slices.DeleteFunc(g.writers, (*Writer).empty)
	if len(g.writers) == 0 {
		return nil
	}
	if g.in != nil {
		for i, w := range g.writers {
			if _, err := w.Commit(ctx); err != nil {
				g.writers = g.writers[i+1:]
				g.Abort()
				return err
			}
		}
		return nil
	}
	// The primary keeps the outcome, so it should outlive the session.
	if at := slices.IndexFunc(g.writers, func(w *Writer) bool { return w.table.Temporary == nil }); at > 0 {
		g.writers[0], g.writers[at] = g.writers[at], g.writers[0]
	}
	defer g.endHeartbeats()
	parts, err := g.stage(ctx)
	if err == nil {
		err = g.writers[0].decide(ctx, parts)
	}
	if err != nil && sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome {
		g.Abort()
	}
	return err
}

// stage stages what the writers hold, and returns the participants. The first writer can then
// decide for all of them. The caller calls endHeartbeats.
func (g *Group) stage(ctx context.Context) (parts []*writePart, err error) {
	for _, w := range g.writers {
		w.startHeartbeat(ctx)
		if _, err := w.stage(ctx); err != nil {
			return nil, err
		}
		parts = append(parts, w.participants()...)
		g.writers[0].peers = g.writers[1:]
		g.writers[0].snap = g.manager.cluster.Current() // it has the tablets that other writers added
	}
	return parts, nil
}

func (g *Group) endHeartbeats() {
	for _, w := range g.writers {
		w.heartbeat.end()
	}
}

// Abort drops everything that was staged.
func (g *Group) Abort() {
	for _, w := range g.writers {
		w.Abort()
	}
}
