package txn

import (
	"context"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/sequences"
)

// CatalogChanges holds a transaction's catalog changes, and the write locks of the tables that it alters.
//
// Invariants: the definitions are ordered by level, and preview is the preview of the last one. A table's lock is held
// if and only if one of the definitions unlocks the table at the commit.
type CatalogChanges struct {
	manager  *Manager
	id       string // the transaction's
	snapshot *Snapshot
	since    uint64 // the metadata version at the transaction's start

	// The statement lock guards these.
	level       int // the transaction's last one
	definitions []definition
	newTables   map[catalog.TableID]bool // those that the definitions publish
	tableLocks  map[catalog.TableID]*TableLock

	mu       *mutex
	preview  *metastore.Preview
	previews int // how often preview has changed
	restores bool
}

// MarkRestore makes the transaction the one that completes a restore.
func (c *CatalogChanges) MarkRestore() { c.mu.do(func() { c.restores = true }) }

// IsRestore reports whether MarkRestore was called.
func (c *CatalogChanges) IsRestore() (marked bool) {
	c.mu.do(func() { marked = c.restores })
	return marked
}

// definition is one change of the catalog.
type definition struct {
	change metastore.CatalogChange
	level  int
	// draft has all changes up to this one. Only the last definition of each level keeps it.
	draft draft
	// unmoved is Preview.Unmoved of the change.
	unmoved []*sequences.Move
	// positions belong to the sequences that the change has created, restarted or given other options.
	positions []*sequences.Position
	// dropOnCommit says that the table which the change publishes ends with the transaction.
	dropOnCommit bool
}

func (d definition) publishes(id catalog.TableID) bool {
	return d.change.Creates() == id
}

// Define adds a change of the catalog, which only this transaction sees until the commit. A
// table that it publishes is dropped if the change is undone.
func (c *CatalogChanges) Define(ctx context.Context, change metastore.CatalogChange) error {
	return c.define(ctx, nil, change)
}

// define is like Define, but first adds changes that release write locks at the commit. All the changes share one
// preview and one level.
func (c *CatalogChanges) define(ctx context.Context, unlocks []metastore.CatalogChange, change metastore.CatalogChange) error {
	change.Since = c.since
	next, effect, err := c.extend(ctx, append(slices.Clip(unlocks), change))
	if err != nil {
		return err
	}
	change.ViewID = effect.ViewID
	// The copy of a rewritten table inherits ON COMMIT DROP.
	expires := change.Copy != 0 && slices.ContainsFunc(c.definitions, func(d definition) bool { return d.dropOnCommit && d.publishes(change.Alter.ID) })
	positions := c.beginPositions(change, effect, next.preview)
	for _, unlock := range unlocks {
		c.definitions = append(c.definitions, definition{change: unlock, level: c.level})
	}
	c.definitions = append(c.definitions, definition{change: change, level: c.level, draft: next, unmoved: effect.Unmoved, positions: positions, dropOnCommit: expires})
	if id := change.Creates(); id != 0 {
		if c.newTables == nil {
			c.newTables = map[catalog.TableID]bool{}
		}
		c.newTables[id] = true
	}
	c.publishPreview()
	return nil
}

// beginPositions adds the positions that a change creates to the next preview, and returns them. These sequences are
// advanced on the gateway, because the meta group would allocate their values by their committed definitions.
func (c *CatalogChanges) beginPositions(change metastore.CatalogChange, effect, next *metastore.Preview) (begun []*sequences.Position) {
	before := c.present()
	for _, q := range effect.Sequences.Changed {
		created := change.Sequence != nil && change.ViewID == catalog.TableID(q.ID)
		if was := before.SequenceByID(q.ID); created || change.Restarts(q.ID) || was != nil && was.SequenceOptions != q.SequenceOptions {
			begun = append(begun, metastore.BeginPosition(next, q))
		}
	}
	return begun
}

// list returns the changes in their order.
func (c *CatalogChanges) list() (all []metastore.CatalogChange) {
	for _, d := range c.definitions { // A sequence restart would repeat the values that other sessions have drawn since its statement.
		for _, check := range d.unmoved {
			all = append(all, metastore.CatalogChange{Move: check})
		}
	}
	for _, d := range c.definitions {
		all = append(all, d.change)
		for _, position := range d.positions {
			if move := position.Move(); move != nil {
				all = append(all, metastore.CatalogChange{Move: move})
			}
		}
	}
	return all
}

// before returns how many definitions belong to the levels below level.
func (c *CatalogChanges) before(level int) int {
	n := len(c.definitions)
	for n > 0 && c.definitions[n-1].level >= level {
		n--
	}
	return n
}

// merge moves the definitions from a level on into the level before.
func (c *CatalogChanges) merge(level int) {
	c.level = level - 1
	for i := c.before(level); i < len(c.definitions); i++ {
		c.definitions[i].level = c.level
		if i > 0 && c.definitions[i-1].level == c.level {
			c.definitions[i-1].draft = draft{}
		}
	}
}

// detach discards the definitions without undoing them, because a commit may have stored them.
func (c *CatalogChanges) detach(committed bool) {
	c.definitions, c.newTables = nil, nil
	c.releaseTables(committed)
}

// undo removes the definitions from a level on, and drops the tables that they publish.
func (c *CatalogChanges) undo(level int) {
	c.level = level - 1
	n := c.before(level)
	if n == len(c.definitions) {
		return
	}
	var ids []catalog.TableID
	for _, d := range slices.Backward(c.definitions[n:]) { // A later table may use the sequence of an earlier one.
		if id := d.change.Creates(); id != 0 {
			ids = append(ids, id)
			delete(c.newTables, id)
		}
	}
	c.manager.DiscardTable(ids...)
	c.definitions = slices.Delete(c.definitions, n, len(c.definitions))
	c.releaseTables(false)
	c.publishPreview()
}

// DropOnCommit makes the commit drop a table that the transaction has created.
func (c *CatalogChanges) DropOnCommit(id catalog.TableID) {
	for i, d := range c.definitions {
		c.definitions[i].dropOnCommit = d.dropOnCommit || d.publishes(id)
	}
}

// dropExpiring drops the tables of DropOnCommit that are left, and the views that read them.
func (c *CatalogChanges) dropExpiring(ctx context.Context) error {
	var ids []catalog.TableID
	for _, d := range c.definitions {
		if d.dropOnCommit && !c.dropped(d.change.Creates()) {
			ids = append(ids, d.change.Creates())
		}
	}
	if ids == nil {
		return nil
	}
	return c.Define(ctx, metastore.CatalogChange{Drop: &metastore.DropRelations{IDs: ids, Cascade: true}})
}

// created reports whether the transaction has created a table.
func (c *CatalogChanges) created(id catalog.TableID) bool { return c.newTables[id] }

// dropped reports whether the transaction has dropped a table, which may be one of its own.
func (c *CatalogChanges) dropped(id catalog.TableID) bool {
	p := c.published()
	return p != nil && (slices.Contains(p.Dropped, id) || c.created(id) && !p.Has(id))
}

func (c *CatalogChanges) publishPreview() {
	c.mu.do(func() { c.preview, c.previews = c.lastDraft().preview, c.previews+1 })
}

// Preview returns the transaction's changes of the catalog, or nil, and a key that changes
// with them. A nil Transaction has none.
func (t *Transaction) Preview() (_ *metastore.Preview, key string) {
	if t == nil {
		return nil, ""
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Catalog.preview == nil {
		return nil, ""
	}
	return t.Catalog.preview, fmt.Sprintf("%s.%d", t.id, t.Catalog.previews)
}

// published returns the preview of all changes, or nil. It does not need the statement lock.
func (c *CatalogChanges) published() *metastore.Preview {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.preview
}

// present returns the present metadata with the changes. It does not need the statement lock.
func (c *CatalogChanges) present() *metastore.MetaSnapshot {
	return c.published().Apply(c.manager.cluster.Current().Meta)
}
