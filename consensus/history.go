package consensus

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/clocksync"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/storage"
)

const (
	// historyInterval is the time between two checks for history to delete.
	historyInterval = time.Second
	// freeingTime is how long a deleted table's space may take to return to the volume.
	freeingTime = 15 * time.Second
	endTimeout  = 10 * time.Second
)

// endHistory deletes former table definitions and retired tables, until ctx ends. The meta group's leader deletes those
// that have outlived their retention. Any node deletes more when it is short of disk space.
func (n *Node) endHistory(ctx context.Context) {
	var freeing uint64 // bytes recently deleted for space, which may not be free yet
	var freed time.Time
	var rows []map[time.Duration]uint64 // samples of Store.RowHistory from the last freeingTime of a shortage
	pause := historyInterval
	if n.cfg.Host.Isolated { // Its process may exit before the first interval has passed.
		select {
		case <-n.ready:
			pause = 0
		case <-ctx.Done():
		}
	}
	for ; syncutil.Sleep(ctx, pause); pause = historyInterval {
		if !syncutil.IsClosed(n.ready) {
			continue
		}
		snapshot := n.meta.Local()
		if n.meta.IsLeader() {
			if expired := snapshot.ExpiredHistory(n.historyTime(snapshot)); len(expired) > 0 || snapshot.HistoryBegan == 0 {
				n.submitEnd(ctx, expired)
			}
		}
		if time.Since(freed) > freeingTime {
			freeing = 0
		}
		lacking := n.host.space.shortage()
		if lacking == 0 {
			rows = nil
			continue
		}
		rows = append(rows[max(len(rows)-int(freeingTime/historyInterval), 0):], n.host.cfg.Store.RowHistory())
		if lacking <= freeing {
			continue
		}
		snapshot = n.meta.Local()
		spare, needed := splitByArchive(endable(snapshot, n.ID(), n.host.Tablet), metastore.UnarchivedFrom(snapshot))
		until, bytes := firstToEnd(spare, rows, lacking-freeing)
		warning, coming := "ended the history of dropped tables or columns to free disk space", freeing
		if n.host.Space().Pressure { // Only then does the store discard rows.
			coming += rowsBelow(rows, math.MaxInt64)
		}
		if danger := n.host.space.danger(); len(until) == 0 && danger > coming {
			until, bytes = firstToEnd(needed, nil, danger-coming)
			warning = "writes are in danger: ended the history of dropped tables that an archive still needs"
		}
		if len(until) > 0 && n.submitEnd(ctx, until) {
			n.log.Warn(warning, "tables", len(until), "bytes", bytes)
			freeing, freed = freeing+bytes, time.Now()
		}
	}
}

// historyTime returns the timestamp by which retired tables and former definitions expire.
func (n *Node) historyTime(snapshot *metastore.MetaSnapshot) uint64 {
	if clocksync.Of(n.host.clock).RecentLead(math.MaxInt64) == 0 {
		return hlc.Physical(n.host.clock)
	}
	longest := metastore.HoldLife
	metastore.EachTable(snapshot, func(t *catalog.Table) { longest = max(longest, snapshot.HistoryRetention(t)) })
	return n.host.agingTime(longest)
}

// splitByArchive separates the history that no archive needs from that which ended after unarchived, unless that is 0.
// It leaves out what is needed and too small to help.
func splitByArchive(all []historyItem, unarchived uint64) (spare, needed []historyItem) {
	for _, item := range all {
		if unarchived == 0 || item.ended <= unarchived {
			spare = append(spare, item)
		} else if item.bytes >= storage.NegligibleHistory {
			needed = append(needed, item)
		}
	}
	return spare, needed
}

func (n *Node) submitEnd(ctx context.Context, until map[catalog.TableID]uint64) bool {
	trying, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	_, err := n.meta.command(trying, metastore.EndHistory{RequestID: uuid.NewString(), Until: until})
	if err != nil && ctx.Err() == nil {
		n.log.Debug("ending history failed, will retry", "error", err)
	}
	return err == nil
}

// historyItem is a retired table or a dropped column. A column counts as 0 bytes.
type historyItem struct {
	table        catalog.TableID
	retention    time.Duration
	ended, bytes uint64
}

// endable lists the retired tables and dropped columns with replicas on a node. local looks up that node's replicas.
func endable(snapshot *metastore.MetaSnapshot, node catalog.NodeID, local func(catalog.TabletID) (*storage.Tablet, bool)) (all []historyItem) {
	metastore.EachTable(snapshot, func(t *catalog.Table) {
		retired, isRetired := snapshot.RetiredByID(t.ID)
		columns := snapshot.DroppedColumns(t)
		if !isRetired && len(columns) == 0 || !slices.ContainsFunc(t.Tablets, func(tablet catalog.Tablet) bool { return metastore.HasReplica(&tablet, node) }) {
			return
		}
		for _, c := range columns {
			all = append(all, historyItem{table: t.ID, retention: snapshot.HistoryRetention(t), ended: c.Dropped})
		}
		if isRetired {
			whole := historyItem{table: t.ID, retention: snapshot.HistoryRetention(t), ended: retired.At}
			for i := range t.Tablets {
				if tablet, ok := local(t.Tablets[i].ID); ok {
					whole.bytes += tablet.LocalBytes() + tablet.HistoryBytes()
				}
			}
			all = append(all, whole)
		}
	})
	return all
}

// firstToEnd chooses history to delete until its size reaches wanted: the shortest retention first, and within one
// retention the oldest. It returns the choice as EndHistory.Until, and its size.
//
// rows holds recent samples of Store.RowHistory. The store deletes that history by itself, and the space takes time to
// return. The largest sample therefore counts as freed before any item with a longer retention is chosen.
func firstToEnd(all []historyItem, rows []map[time.Duration]uint64, wanted uint64) (until map[catalog.TableID]uint64, bytes uint64) {
	slices.SortFunc(all, func(a, b historyItem) int {
		return cmp.Or(cmp.Compare(a.retention, b.retention), cmp.Compare(a.ended, b.ended))
	})
	until = map[catalog.TableID]uint64{}
	for ; len(all) > 0 && bytes+rowsBelow(rows, all[0].retention) < wanted; all = all[1:] {
		until[all[0].table], bytes = all[0].ended, bytes+all[0].bytes
	}
	return until, bytes
}

// rowsBelow returns the most bytes that a sample of Store.RowHistory has in the retentions below a bound.
func rowsBelow(samples []map[time.Duration]uint64, bound time.Duration) (most uint64) {
	for _, sample := range samples {
		sum := uint64(0)
		for retention, n := range sample {
			if retention < bound {
				sum += n
			}
		}
		most = max(most, sum)
	}
	return most
}
