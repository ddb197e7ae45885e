package tablewrite

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/twophase"
	"skein/internal/metastore"
	"skein/internal/types/rowid"
)

// layout is one write's view of a table's tablets, and what the write sends to each.
//
// Invariants: parts and router correspond to table, whose definition never changes. A participating part keeps its
// tablet, because follow refuses a snapshot that lacks the tablet.
type layout struct {
	cluster *cluster.Client
	snap    *cluster.Snapshot
	table   *catalog.Table
	router  *catalog.Router // see routerOf
	parts   []*writePart    // per tablet ordinal; nil until a row goes there
	// searched is set once the write has polled the workers for the tablets' leaders.
	searched bool

	index                    TabletIndex // see ordinalOf
	ordinals, counts, routed []int32     // scratch of route
}

// writePart is what a write sends to one tablet.
type writePart struct {
	tablet catalog.TabletID
	addr   string
	upload *upload // nil until rows may be sent
	sel    []int32 // its rows in the batch that was routed last
	result *pb.WriteResult
	begun  bool           // Begin was sent to the tablet, or an inline write may have been
	sent   metastore.Size // estimated; kept for keyless tables only
	// deletes holds the row ids that have not been sent to a worker. lists counts the delete lists that a separate
	// upload has staged.
	deletes rowid.Collector
	lists   uint32
	// absorbs lists the subtransactions that have staged the part's rows, in a multi-statement transaction.
	absorbs []*pb.Subtransaction
	inline  *twophase.InlineWrite // replaces the upload of a small write

	mayBeEmpty bool // see skipsAnchor
}

// Table returns the table with the tablets that the writer routes to now.
func (l *layout) Table() *catalog.Table { return l.table }

// Router returns the router of Table, or nil if that is keyless or has one tablet.
func (l *layout) Router() *catalog.Router { return l.router }

// participates reports whether the transaction involves the part's tablet.
func (p *writePart) participates() bool {
	return p != nil && (p.begun || p.upload != nil || !p.deletes.IsEmpty() || p.lists > 0)
}

// follow switches to the table's tablets in a snapshot. It does
// nothing and reports false if the table was altered or a participant is gone.
func (l *layout) follow(snap *cluster.Snapshot) bool {
	table, ok := snap.TableByID(l.table.ID)
	if !ok || table.Version != l.table.Version {
		return false
	}
	table = l.table.Over(table)
	router, err := routerOf(table)
	if err != nil {
		return false
	}
	parts, index := make([]*writePart, len(table.Tablets)), TabletIndex{Table: table}
	for _, p := range l.parts {
		if !p.participates() {
			continue
		}
		at := index.Ordinal(p.tablet)
		if at < 0 {
			return false
		}
		parts[at] = p
	}
	l.snap, l.table, l.router, l.parts = snap, table, router, parts
	return true
}

func (l *layout) ordinalOf(id catalog.TabletID) int {
	if l.index.Table != l.table {
		l.index = TabletIndex{Table: l.table}
	}
	return l.index.Ordinal(id)
}

// part is the part of a tablet, by its place in the table's layout.
func (l *layout) part(ordinal int) *writePart {
	if l.parts[ordinal] == nil {
		l.parts[ordinal] = &writePart{tablet: l.table.Tablets[ordinal].ID}
	}
	return l.parts[ordinal]
}

// partsWith returns the parts that meet a condition.
func (l *layout) partsWith(condition func(*writePart) bool) (parts []*writePart) {
	for _, p := range l.parts {
		if p != nil && condition(p) {
			parts = append(parts, p)
		}
	}
	return parts
}

// stagedParts returns the parts that have something staged.
func (l *layout) stagedParts() []*writePart {
	return l.partsWith(func(p *writePart) bool { return p.result != nil })
}

// absorbs reports whether subtransactions have staged rows for the writer.
func (l *layout) absorbs() bool {
	return slices.ContainsFunc(l.parts, func(p *writePart) bool { return p != nil && len(p.absorbs) > 0 })
}

// countDeletes counts the distinct rows to delete.
func (l *layout) countDeletes() (n int) {
	for _, p := range l.parts {
		if p != nil {
			n += int(p.deletes.Set().GetCardinality())
		}
	}
	return n
}

func (l *layout) metadataVersion() uint64 { return max(l.table.Version, l.table.Layout) }

// place chooses the worker that gets the rows of a tablet.
func (l *layout) place(ctx context.Context, tablet catalog.TabletID) (string, error) {
	if err := l.cluster.AwaitQuorum(ctx, l.table, tablet); err != nil {
		return "", err
	}
	if l.snap.Leader(tablet) == 0 && !l.searched { // The leader has the locks.
		l.snap, l.searched = l.cluster.Monitor.RefreshLeaders(ctx), true
	}
	return l.cluster.Workers().Place(l.snap, tablet)
}
