package consensus

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/meta"
	"skein/consensus/internal/syncutil"
)

const (
	// historyInterval is the time between two looks for history that must end.
	historyInterval = time.Second
	// freeingTime is how long the space of an ended table may take to come back to the volume.
	freeingTime = 15 * time.Second
	// endPatience bounds one EndHistory.
	endPatience = 10 * time.Second
)

// endHistory ends former definitions and retired tables until ctx ends. The meta group's leader
// ends those that are older than their retention. Every node ends those whose space it needs.
func (n *Node) endHistory(ctx context.Context) {
	var freeing uint64 // the bytes that were ended for space lately
	var freed time.Time
	for syncutil.Sleep(ctx, historyInterval) {
		if !syncutil.IsClosed(n.ready) {
			continue
		}
		snapshot := n.meta.Local()
		if n.meta.IsLeader() {
			if expired := snapshot.ExpiredHistory(n.host.clock.Now()); len(expired) > 0 || snapshot.HistoryBegan == 0 {
				n.submitEnd(ctx, expired)
			}
		}
		if time.Since(freed) > freeingTime {
			freeing = 0
		}
		if lacking := n.host.shortage(); lacking > freeing {
			if until, bytes := n.host.oldestHistory(n.meta.Local(), lacking-freeing); len(until) > 0 && n.submitEnd(ctx, until) {
				n.log.Warn("ended the history of dropped tables or columns to free disk space", "tables", len(until), "bytes", bytes)
				freeing, freed = freeing+bytes, time.Now()
			}
		}
	}
}

func (n *Node) submitEnd(ctx context.Context, until map[catalog.TableID]uint64) bool {
	trying, cancel := context.WithTimeout(ctx, endPatience)
	defer cancel()
	_, err := n.meta.command(trying, meta.CmdEndHistory, meta.EndHistory{RequestID: uuid.NewString(), Until: until})
	if err != nil && ctx.Err() == nil {
		n.log.Debug("ending history failed, will retry", "error", err)
	}
	return err == nil
}

// shortage is how many bytes the volume lacks to keep history, or to take rows.
func (h *Host) shortage() uint64 {
	space := h.Space()
	lacking := h.cfg.Store.Shortage(uint64(space.Free), uint64(space.Total))
	if space.Low {
		lacking = max(lacking, uint64(max(-space.Room, 0)))
	}
	return lacking
}

// oldestHistory chooses retired tables and dropped columns with replicas here, oldest first, until
// they take the wanted bytes. It returns them as EndHistory.Until, with their bytes. A column counts as none.
func (h *Host) oldestHistory(snapshot *meta.MetaSnapshot, wanted uint64) (until map[catalog.TableID]uint64, bytes uint64) {
	type past struct {
		table        catalog.TableID
		ended, bytes uint64
	}
	var all []past
	meta.EachTable(snapshot, func(t *catalog.Table) {
		retired, isRetired := snapshot.RetiredByID(t.ID)
		columns := snapshot.DroppedColumns(t)
		if !isRetired && len(columns) == 0 || !slices.ContainsFunc(t.Tablets, func(tablet catalog.Tablet) bool { return meta.HasReplica(&tablet, h.cfg.NodeID) }) {
			return
		}
		for _, c := range columns {
			all = append(all, past{table: t.ID, ended: c.Dropped})
		}
		if isRetired {
			whole := past{table: t.ID, ended: retired.At}
			for i := range t.Tablets {
				if tablet, ok := h.Tablet(t.Tablets[i].ID); ok {
					whole.bytes += tablet.Bytes() + tablet.HistoryBytes()
				}
			}
			all = append(all, whole)
		}
	})
	slices.SortFunc(all, func(a, b past) int { return cmp.Compare(a.ended, b.ended) })
	until = map[catalog.TableID]uint64{}
	for ; len(all) > 0 && bytes < wanted; all = all[1:] {
		until[all[0].table], bytes = all[0].ended, bytes+all[0].bytes
	}
	return until, bytes
}
