package worker

import (
	"context"

	"skein/catalog"
	"skein/consensus"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker/internal/tabletscan"
)

// NodeOf adapts a consensus node. The caller still owns the node.
func NodeOf(n *consensus.Node) Node { return realNode{n} }

type realNode struct{ node *consensus.Node }

func (n realNode) ID() catalog.NodeID { return n.node.ID() }

func (n realNode) Clock() *hlc.Clock { return n.node.Clock() }

func (n realNode) Metadata() *metastore.MetaSnapshot { return n.node.Meta().Local() }

func (n realNode) WaitMetadata(ctx context.Context, version uint64) error {
	for version > 0 {
		now, err := n.node.Meta().Watch(ctx, version-1, 0)
		if err != nil || now >= version {
			return err
		}
	}
	return nil
}

func (n realNode) DoMeta(ctx context.Context, command string, body []byte) ([]byte, error) {
	return n.node.Meta().Handle(consensus.FailFast(ctx), command, body)
}

func (n realNode) Propose(ctx context.Context, id catalog.TabletID, command storage.Command) (storage.Result, error) {
	if carriesRows(command) {
		if err := n.node.Host().AdmitRows(id); err != nil {
			return storage.Result{}, err
		}
	}
	result, err := n.node.Host().Propose(consensus.FailFast(ctx), id, command)
	if err != nil || result.Err == nil {
		return result, err
	}
	var table *catalog.Table
	if tablet, hosted := n.node.Host().Tablet(id); hosted {
		table = tablet.Table()
		if result.Err.Code == sqlstate.UniqueViolation { // The error reveals a row.
			_ = awaitVisible(ctx, n.Clock(), tablet.LastTimestamp()) // The refusal stands in any case.
		}
	}
	result.Err = withFields(result.Err, table)
	return result, nil
}

// withFields returns a copy of the error in a command's result, with the fields that such results lack. A gateway needs
// them to hide the values of a key. table is nil if it is unknown.
func withFields(stored *sqlstate.Error, table *catalog.Table) *sqlstate.Error {
	refusal := *stored
	refusal.Fields = sqlstate.ParseFields(stored)
	quotesKey := refusal.Reason == sqlstate.DuplicateKey || refusal.Reason == sqlstate.HeldKey
	if quotesKey && table != nil {
		refusal.Object = rowid.PrimaryKeyOf(table) // A tablet checks no other key.
	}
	return &refusal
}

// carriesRows reports whether a command adds rows. Other commands must be accepted even on a full disk, because they
// end transactions and free space.
func carriesRows(command storage.Command) bool {
	switch c := command.(type) {
	case storage.Stage:
		return true
	case storage.Commit:
		return len(c.Inline) > 0
	case storage.InlinePrepare:
		return len(c.Segment) > 0
	}
	return false
}

func (n realNode) ReadAt(ctx context.Context, id catalog.TabletID, timestamp uint64) error {
	return n.node.Host().ReadAt(consensus.FailFast(ctx), id, timestamp)
}

func (n realNode) ReadIndex(ctx context.Context, id catalog.TabletID) error {
	return n.node.Host().ReadIndex(consensus.FailFast(ctx), id)
}

func (n realNode) ReportDamage(id catalog.TabletID, cause error) bool {
	return n.node.Host().ReportDamage(id, cause)
}

func (n realNode) Leader(id catalog.TabletID) (catalog.NodeID, bool) { return n.node.Host().Leader(id) }

func (n realNode) Tablet(id catalog.TabletID) (Tablet, bool) {
	t, ok := n.node.Host().Tablet(id)
	if !ok {
		return nil, false
	}
	return LocalTablet(t), true
}

// SyncMetadata waits until Metadata has all acknowledged changes, also those that make no version.
func (n realNode) SyncMetadata(ctx context.Context) error {
	_, err := n.node.Meta().Snapshot(ctx)
	return err
}

// CoolNow is consensus.CoolNow.
func (n realNode) CoolNow(ctx context.Context, id catalog.TabletID) error {
	return consensus.CoolNow(ctx, n.node, id)
}

// RetainHistory is storage.Store.RetainHistory.
func (n realNode) RetainHistory(timestamp uint64) { n.node.Store().RetainHistory(timestamp) }

// ObserveLocks is consensus.Host.ObserveLocks.
func (n realNode) ObserveLocks(locked func(catalog.TabletID) bool) {
	n.node.Host().ObserveLocks(locked)
}

func (n realNode) MetaStatus() consensus.MetaStatus { return n.node.Meta().Status() }

func (n realNode) Tablets() []consensus.TabletStatus { return n.node.Host().Tablets() }

// LocalTablet adapts a tablet of package storage.
func LocalTablet(t *storage.Tablet) Tablet { return realTablet{t} }

type realTablet struct{ *storage.Tablet }

func (t realTablet) Snapshot(timestamp uint64) (Snapshot, error) {
	s, err := t.Tablet.Snapshot(timestamp)
	if err != nil {
		return nil, err
	}
	return realSnapshot{s}, nil
}

type realSnapshot struct{ *storage.Snapshot }

func (s realSnapshot) Scan(options storage.ScanOptions) ([]Source, error) {
	scanners, err := s.Snapshot.Scan(options)
	return tabletscan.Sources(scanners), err
}
