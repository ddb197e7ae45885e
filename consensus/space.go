package consensus

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/cadence"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/storage"
)

const (
	// lowWatermark is the free space, beyond the store's reserve, below which a node is low on space and refuses new
	// rows. A replica that reaches the reserve stops, so the margin must hold the entries in flight twice: in the log
	// and in the store.
	lowWatermark = 128 << 20
	// highWatermark is the free space, beyond the reserve, from which a node is no longer low. The gap to lowWatermark
	// is what one log truncation frees.
	highWatermark = lowWatermark + defaultLogBytes
	// A node reports its free space again when that has changed by more than 1/spaceReportDivisor.
	spaceReportDivisor = 32
)

// volume is what diskSpace and admission need of the node's store.
type volume interface {
	Space() (storage.Space, bool)
	Shortage(available, size uint64) uint64
	CheckSpace() error
	CheckSpaceFor(bytes int64) error
	MayOverdraw(bytes int64) bool
}

// diskSpace tracks the free space of all nodes: this node's by measurement, and the others' from their reports in the
// metadata. It takes no lock, so the transport and the state machines may call it.
type diskSpace struct {
	node   catalog.NodeID
	volume volume
	log    *slog.Logger
	// metadata returns what the local replica of the meta group has applied, or nil before its start.
	metadata func() *metastore.MetaSnapshot

	measured atomic.Pointer[metastore.NodeSpace] // nil while the volume is unknown
}

// own is the state of this node's volume as of the last measurement.
func (s *diskSpace) own() metastore.NodeSpace {
	if space := s.measured.Load(); space != nil {
		return *space
	}
	return metastore.NodeSpace{}
}

// measure updates the result of own. It must not be called concurrently.
func (s *diskSpace) measure() {
	volume, ok := s.volume.Space()
	if !ok {
		return
	}
	was, room := s.own().Low, volume.Spare(highWatermark)
	now := metastore.NodeSpace{
		Free: volume.Free, Total: volume.Total, Room: room, Low: volume.Spare(lowWatermark) < 0 || was && room < 0,
		Pressure: s.volume.Shortage(uint64(volume.Free), uint64(volume.Total)) > 0,
	}
	s.measured.Store(&now)
	switch {
	case now.Low && !was:
		s.log.Warn("this worker is low on disk space", "free_bytes", now.Free, "needed_bytes", now.Free-now.Room)
	case was && !now.Low:
		s.log.Info("this worker has enough disk space again", "free_bytes", now.Free)
	}
}

// of returns the last known state of a node's volume.
func (s *diskSpace) of(node catalog.NodeID) metastore.NodeSpace {
	if m := s.metadata(); m != nil && node != s.node {
		return m.Space[node]
	}
	return s.own()
}

func (s *diskSpace) isLow(node catalog.NodeID) bool { return s.of(node).Low }

// membersBySpace returns the members of a replica's group that are reachable and have space, and the nodes of the
// members that are low on space.
func (s *diskSpace) membersBySpace(r *replica) (withSpace []uint64, low []catalog.NodeID) {
	for id, node := range r.memberNodes() {
		if s.isLow(node) {
			low = append(low, node)
		} else if id == r.replica || !s.isUnreachable(r, id, node) {
			withSpace = append(withSpace, id)
		}
	}
	slices.Sort(low)
	return withSpace, low
}

// isUnreachable reports whether a member of a replica's group is unreachable. Only a leader sends to all members and
// can tell from its connections. Other replicas use the heartbeats in the metadata.
func (s *diskSpace) isUnreachable(r *replica, member uint64, node catalog.NodeID) bool {
	m := s.metadata()
	if m == nil || r.leads() && r.err() == nil {
		return r.unreachable(member)
	}
	seen := m.Seen
	beat, ok := seen[node]
	own := min(seen[s.node].UnixMS, walltime.Now().UnixMilli()) // A clock that was ahead may have left a later one.
	return ok && own-beat.UnixMS > maxHeartbeatAge.Milliseconds()
}

// anyLow reports whether a member of a replica's group is low on space.
func (s *diskSpace) anyLow(r *replica) bool {
	for _, node := range r.memberNodes() {
		if s.isLow(node) {
			return true
		}
	}
	return false
}

// mayBeNeeded reports whether the other members with space are too few for a quorum.
func (s *diskSpace) mayBeNeeded(r *replica) bool {
	withSpace, _ := s.membersBySpace(r)
	others := slices.DeleteFunc(withSpace, func(id uint64) bool { return id == r.replica })
	return len(others) <= len(r.memberNodes())/2
}

// reportedBytes is the size of a tablet on a disk, as its leader has reported it.
func (s *diskSpace) reportedBytes(id catalog.TabletID) (bytes int64) {
	m := s.metadata()
	if m == nil {
		return 0
	}
	for _, reports := range m.Reports {
		report, _ := membership.FindReport(reports, id)
		bytes = max(bytes, report.OnDisk())
	}
	return bytes
}

// shortage is how many more free bytes the volume needs to keep its history and to accept rows.
func (s *diskSpace) shortage() uint64 {
	space := s.own()
	lacking := s.volume.Shortage(uint64(space.Free), uint64(space.Total))
	if space.Low {
		lacking = max(lacking, uint64(max(-space.Room, 0)))
	}
	return lacking
}

// danger is the part of the shortage for which an archive may lose history.
func (s *diskSpace) danger() uint64 {
	if volume, ok := s.volume.Space(); ok {
		return min(s.shortage(), volume.Danger())
	}
	return 0
}

// withSpace returns the given members, except those that are low on space.
func (s *diskSpace) withSpace(g *group, members []uint64) []uint64 {
	nodes := g.nodes()
	return slices.DeleteFunc(slices.Clone(members), func(id uint64) bool { return s.isLow(nodes[id]) })
}

// Space is the state of this node's volume as of the last tick.
func (h *Host) Space() metastore.NodeSpace { return h.space.own() }

// watchSpace measures the volume at every tick until ctx ends.
func (h *Host) watchSpace(ctx context.Context) {
	for cadence.Sleep(ctx, h.cfg.RTT) {
		h.space.measure()
		h.admission.tick()
	}
}

// reportSpace keeps this node's space in the metadata current until ctx ends. It reports a
// change of state at once, and other changes at most once per round of the balancer.
func (n *Node) reportSpace(ctx context.Context) {
	h := n.host
	var reported time.Time
	for cadence.Sleep(ctx, h.cfg.RTT) {
		now, known := h.Space(), n.meta.Local().Space[h.cfg.NodeID]
		moved := max(now.Free-known.Free, known.Free-now.Free) > known.Free/spaceReportDivisor && time.Since(reported) >= h.cfg.BalanceEvery
		if !syncutil.IsClosed(n.ready) || now.Total == 0 || !moved && now.Low == known.Low && now.Pressure == known.Pressure {
			continue
		}
		trying, cancel := context.WithTimeout(ctx, registerTimeout)
		_, err := n.meta.command(trying, metastore.ReportSpace{Node: h.cfg.NodeID, Space: now})
		cancel()
		if reported = time.Now(); err != nil {
			n.log.Debug("reporting the free space", "error", err)
			syncutil.Sleep(ctx, registerPause)
		}
	}
}
