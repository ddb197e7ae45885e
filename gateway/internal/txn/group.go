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
}

// BeginGroup starts a transaction whose rows to delete are read at a snapshot.
func (m *Manager) BeginGroup(snapshot uint64) *Group {
	return &Group{manager: m, txn: cluster.NewID(), snapshot: snapshot}
}

// Writer returns the writer of a table.
func (g *Group) Writer(table *catalog.Table) (*Writer, error) {
	for _, w := range g.writers {
		if w.table.ID != table.ID {
			continue
		}
		if w.table.Version != table.Version {
			return nil, tabletsChanged(table)
		}
		return w, nil
	}
	w, err := g.manager.Begin(table)
	if err != nil {
		return nil, err
	}
	w.txn, w.Snapshot, w.grouped = g.txn, g.snapshot, true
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
	// The primary keeps the outcome, so it should outlive the session.
	if at := slices.IndexFunc(g.writers, func(w *Writer) bool { return w.table.Temporary == nil }); at > 0 {
		g.writers[0], g.writers[at] = g.writers[at], g.writers[0]
	}
	var parts []*writePart
	for _, w := range g.writers {
		defer w.heartbeat.end()
		w.startHeartbeat(ctx)
		if _, err := w.stage(ctx); err != nil {
			g.Abort()
			return err
		}
		parts = append(parts, w.participants()...)
	}
	first := g.writers[0]
	first.snap = g.manager.cluster.Current() // it has the tablets that other writers added
	err := first.decide(ctx, parts)
	if err != nil && sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome {
		g.Abort()
	}
	return err
}

// Abort drops everything that was staged.
func (g *Group) Abort() {
	for _, w := range g.writers {
		w.Abort()
	}
}
