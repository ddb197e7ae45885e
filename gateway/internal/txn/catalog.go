package txn

import (
	"context"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/consensus"
	"skein/gateway/internal/cluster"
)

// Define adds a change of the catalog, which only this transaction sees until the commit. A
// table that it publishes is dropped if the change is undone. The caller runs inside Write.
func (t *Transaction) Define(ctx context.Context, change consensus.CatalogChange) error {
	var reply consensus.TableReply
	request := consensus.PreviewChanges{RequestID: cluster.NewID(), Changes: append(t.changes(), change)}
	if err := t.manager.cluster.Meta(ctx, consensus.MetaPreviewChanges, request, &reply); err != nil {
		return err
	}
	top := t.levels[len(t.levels)-1]
	change.ViewID = reply.Preview.ViewID
	top.changes, top.preview = append(top.changes, change), reply.Preview
	t.publishPreview()
	return nil
}

func (t *Transaction) changes() (all []consensus.CatalogChange) {
	for _, l := range t.levels {
		all = append(all, l.changes...)
	}
	return all
}

// created reports whether the transaction has created a table.
func (t *Transaction) created(id catalog.TableID) bool {
	return slices.ContainsFunc(t.levels, func(l *level) bool {
		return slices.ContainsFunc(l.changes, func(c consensus.CatalogChange) bool { return c.Publish != nil && c.Publish.ID == id })
	})
}

// dropped reports whether the transaction has dropped a table, which may be one of its own.
func (t *Transaction) dropped(id catalog.TableID) bool {
	p := t.levels[0].preview
	return p != nil && (slices.Contains(p.Dropped, id) || t.created(id) && !p.Has(id))
}

func (t *Transaction) publishPreview() {
	var newest *consensus.Preview
	for _, l := range t.levels {
		if l.preview != nil {
			newest = l.preview
		}
	}
	t.update(func() { t.preview, t.previews = newest, t.previews+1 })
}

// Preview returns the transaction's changes of the catalog, or nil, and a key that changes
// with them. A nil Transaction has none.
func (t *Transaction) Preview() (_ *consensus.Preview, key string) {
	if t == nil {
		return nil, ""
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.preview == nil {
		return nil, ""
	}
	return t.preview, fmt.Sprintf("%s.%d", t.id, t.previews)
}

// DiscardTable drops a hidden table in the background.
func (m *Manager) DiscardTable(id catalog.TableID) {
	m.background.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), cluster.MetaTimeout)
		defer cancel()
		if err := m.cluster.Apply(ctx, consensus.MetaDropTable, consensus.DropTable{RequestID: cluster.NewID(), ID: id}); err != nil {
			m.log.Warn("a table that was never published could not be dropped and will expire", "table_id", uint64(id), "err", err)
		}
	})
}

// SnapshotCatalog takes the snapshot if there is none, and returns the metadata as of then.
func (t *Transaction) SnapshotCatalog() *consensus.MetaSnapshot {
	t.Snapshot()
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.catalog
}

// Catalog returns the present metadata with the transaction's own changes. T may be nil.
func (m *Manager) Catalog(t *Transaction) *consensus.MetaSnapshot {
	preview, _ := t.Preview()
	return preview.Apply(m.cluster.Current().Meta)
}
