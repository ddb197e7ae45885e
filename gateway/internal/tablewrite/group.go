package tablewrite

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/twophase"
	"skein/internal/metastore"
)

// Group is one transaction over several tables, with a Writer for each. The caller must
// call exactly one of Commit and Abort, and neither on the writers.
type Group struct {
	// Catalog has changes of the catalog that commit together with the rows.
	Catalog []metastore.CatalogChange
	// Confirm and CheckReads are passed to twophase.Commit.
	Confirm    func(context.Context) error
	CheckReads func(ctx context.Context, timestamp uint64) error

	cfg      *Config
	txn      string
	snapshot uint64
	begin    func(*catalog.Table) (*Writer, error)
	writers  []*Writer
}

// BeginGroup starts a transaction whose rows to delete are read at a snapshot. Begin makes its
// writers. If they are subtransactions, each keeps its own id.
func (c *Client) BeginGroup(id string, snapshot uint64, begin func(*catalog.Table) (*Writer, error)) *Group {
	return &Group{cfg: &c.cfg, txn: id, snapshot: snapshot, begin: begin}
}

// Writer returns the writer of a table.
func (g *Group) Writer(table *catalog.Table) (*Writer, error) {
	for _, w := range g.writers {
		if w.table.ID != table.ID {
			continue
		}
		if w.table.Version != table.Version {
			return nil, cluster.TabletsChanged(table)
		}
		return w, nil
	}
	w, err := g.begin(table)
	if err != nil {
		return nil, err
	}
	if !w.isSubtransaction() {
		w.txn.id, w.Snapshot, w.role = g.txn, g.snapshot, groupMember
	}
	w.DisablePresplit()
	g.writers = append(g.writers, w)
	return w, nil
}

// Large reports whether Writer.Large holds for one of the tables.
func (g *Group) Large() bool { return slices.ContainsFunc(g.writers, (*Writer).Large) }

// Commit makes the changes to all tables visible at one timestamp, or none of them.
func (g *Group) Commit(ctx context.Context) error {
	g.writers = slices.DeleteFunc(g.writers, (*Writer).empty)
	switch {
	case len(g.Catalog) > 0:
	case len(g.writers) == 0 || g.writers[0].isSubtransaction():
		return g.commitEach(ctx)
	case len(g.writers) == 1 && !g.writers[0].absorbs() && g.Confirm == nil && g.CheckReads == nil: // A single writer may use a one-phase commit.
		g.writers[0].role = standalone
		return g.commitEach(ctx)
	}
	for _, w := range g.writers {
		defer w.txn.heartbeat.Stop()
		w.txn.startHeartbeat(ctx)
		w.state = committing
		if err := w.stage(ctx); err != nil {
			g.Abort()
			return err
		}
	}
	// The snapshot has the tablets that the writers have added.
	commit := &twophase.Commit{ID: g.txn, Snapshot: g.cfg.Cluster.Current(), Catalog: g.Catalog, Confirm: g.Confirm, CheckReads: g.CheckReads}
	return commitStaged(ctx, g.cfg, commit, g.writers...)
}

func (g *Group) commitEach(ctx context.Context) error {
	for i, w := range g.writers {
		if _, err := w.Commit(ctx); err != nil {
			for _, rest := range g.writers[i+1:] {
				rest.Abort()
			}
			return err
		}
	}
	return nil
}

// Participants returns the tablets that Commit has sent the transaction to.
func (g *Group) Participants() (all []*twophase.Participant) {
	for _, w := range g.writers {
		all = append(all, w.committed...)
	}
	return all
}

// Abort drops everything that was staged.
func (g *Group) Abort() {
	for _, w := range g.writers {
		w.Abort()
	}
}

// AwaitAbort returns when the tablets have dropped a commit that has definitely failed. Another attempt would otherwise
// find its own rows prepared.
func (g *Group) AwaitAbort() {
	for _, w := range g.writers {
		g.cfg.Commits.Abort(g.cfg.Cluster.Current(), w.txn.staged(w.stagedParts()))
	}
}
