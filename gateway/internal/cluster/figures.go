package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
	"skein/planner"
)

// figures caches what a snapshot derives from its reports. It is filled on demand, so a table that no statement uses
// costs nothing. It has entries only for the snapshot's tables and tablets.
type figures struct {
	tablets sync.Map // catalog.TabletID to *tabletFigures
	sizes   sync.Map // catalog.TableID to metastore.Size
	columns sync.Map // catalog.TableID to func() []planner.ColumnStats
	bounds  sync.Map // catalog.TableID to *tableBounds
}

type tabletFigures struct {
	tablet *catalog.Tablet // nil if the metadata lacks it
	leader catalog.NodeID
	// furthest is the working replica with the highest applied index, if there is one.
	furthest replicaStatus
	cold     bool
}

type replicaStatus struct {
	*flightproto.TabletStatus
	from *report
}

func (s *Snapshot) figuresOf(id catalog.TabletID) *tabletFigures {
	if known, ok := s.figures.tablets.Load(id); ok {
		return known.(*tabletFigures)
	}
	f := new(s.reported(id))
	if table := s.Meta.TableOf(id); table != nil {
		f.tablet, _ = table.Tablet(id)
		s.figures.tablets.Store(id, f)
	}
	return f
}

// reported finds the leader and the furthest replica of a tablet. The newest report wins.
func (s *Snapshot) reported(id catalog.TabletID) (f tabletFigures) {
	for i := range s.reports {
		from := &s.reports[i]
		r := from.replicas.find(id)
		if r == nil || r.Failure != "" {
			continue
		}
		if f.furthest.TabletStatus == nil || r.Applied >= f.furthest.Applied {
			f.furthest = replicaStatus{r, from}
		}
		f.cold = f.cold || r.ColdBytes > 0
		// Only a replica's claim to be the leader itself counts. One on a stalled disk never learns that it was deposed.
		if r.Leader == from.Node && (f.leader == 0 || !from.vitals.Withdrawn) {
			f.leader = r.Leader
		}
	}
	return f
}

// described returns the replica that provides a tablet's column statistics. It has as many rows as the furthest one,
// and does not change when replicas merely overtake each other.
func (s *Snapshot) described(furthest replicaStatus) replicaStatus {
	chosen := furthest
	for i := range s.reports {
		from := &s.reports[i]
		r := from.replicas.find(furthest.Tablet)
		if r == nil || r.Failure != "" || r.Rows != furthest.Rows || len(r.Columns) == 0 || from.silent {
			continue
		}
		if from.Node < chosen.from.Node || len(chosen.Columns) == 0 || chosen.from.silent {
			chosen = replicaStatus{r, from}
		}
	}
	return chosen
}

// TabletByID finds a tablet of any table, including hidden and retired ones.
func (s *Snapshot) TabletByID(id catalog.TabletID) (*catalog.Tablet, bool) {
	t := s.figuresOf(id).tablet
	return t, t != nil
}

// Leader returns the last reported leader of a tablet, or 0.
func (s *Snapshot) Leader(id catalog.TabletID) catalog.NodeID { return s.figuresOf(id).leader }

// Reported reports whether a working replica has told the size of a tablet.
func (s *Snapshot) Reported(id catalog.TabletID) bool {
	f := s.figuresOf(id)
	return f.tablet != nil && f.furthest.TabletStatus != nil
}

// NewestStatus returns the status of the replica that has applied most among those on responsive workers, or nil.
func (s *Snapshot) NewestStatus(id catalog.TabletID) *flightproto.TabletStatus {
	return s.StatusSince(id, time.Time{})
}

// StatusSince is NewestStatus among the reports that have arrived since some time.
func (s *Snapshot) StatusSince(id catalog.TabletID, since time.Time) (newest *flightproto.TabletStatus) {
	for i := range s.reports {
		if s.reports[i].statusAt.Before(since) {
			continue
		}
		if r := s.reports[i].replicas.find(id); r != nil && !s.reports[i].silent && (newest == nil || r.Applied > newest.Applied) {
			newest = r
		}
	}
	return newest
}

// TabletSize returns the last reported size of a tablet.
func (s *Snapshot) TabletSize(id catalog.TabletID) metastore.Size {
	if s.blind || !s.Reported(id) {
		return metastore.Size{}
	}
	r := s.figuresOf(id).furthest
	return metastore.Size{Rows: r.Rows, Bytes: r.Bytes}
}

// hasColdRows reports whether a tablet has rows in the bucket, by the last reports. Replicas switch to them at different
// times, so any of them counts.
func (s *Snapshot) hasColdRows(id catalog.TabletID) bool { return s.figuresOf(id).cold }

// TableSize returns the last reported size of a stored table. It leaves out the tablets that a split or merge is
// building, or has replaced.
func (s *Snapshot) TableSize(id catalog.TableID) (size metastore.Size) {
	t, ok := s.Meta.Stored(id)
	if !ok || s.blind {
		return size
	}
	if known, ok := s.figures.sizes.Load(id); ok {
		return known.(metastore.Size)
	}
	for i := range t.Tablets {
		if r := s.reported(t.Tablets[i].ID).furthest; r.TabletStatus != nil {
			size.Rows, size.Bytes = size.Rows+r.Rows, size.Bytes+r.Bytes
		}
	}
	if len(t.Tablets) > 1 {
		s.figures.sizes.Store(id, size)
	}
	return size
}

// Stats is TableSize with the statistics of the columns, which cost much more.
func (s *Snapshot) Stats(id catalog.TableID) planner.TableStats {
	t, ok := s.Meta.Stored(id)
	if !ok || s.blind {
		return planner.TableStats{}
	}
	size := s.TableSize(id)
	columns, ok := s.figures.columns.Load(id)
	if !ok {
		columns, _ = s.figures.columns.LoadOrStore(id, sync.OnceValue(func() []planner.ColumnStats { return s.addUp(t, size.Rows) }))
	}
	return planner.TableStats{Rows: size.Rows, Bytes: size.Bytes, Columns: columns.(func() []planner.ColumnStats)()}
}

func (s *Snapshot) addUp(t *catalog.Table, rows uint64) []planner.ColumnStats {
	sum := &tableSum{table: t, tablets: make([]tabletColumns, 0, len(t.Tablets)), sketches: map[catalog.NodeID]*tableSketches{}}
	for i := range t.Tablets {
		furthest := s.reported(t.Tablets[i].ID).furthest
		if furthest.TabletStatus == nil {
			continue
		}
		r := s.described(furthest)
		sum.tablets = append(sum.tablets, tabletColumns{r.Tablet, r.Rows, r.Columns})
		if r.Rows > 0 {
			sum.sketches[r.from.Node] = r.from.sketches[t.ID]
		}
	}
	if len(sum.tablets) == 0 {
		return nil
	}
	last := s.sums.slot(t.ID)
	sum.addUp(last.Load(), rows)
	last.Store(sum)
	return sum.columns
}

// recentSums is a direct-mapped cache of the last sum of each table. All snapshots share it, so that the next sum can
// reuse what has not changed.
type recentSums [1024]atomic.Pointer[tableSum]

func (r *recentSums) slot(id catalog.TableID) *atomic.Pointer[tableSum] {
	return &r[id%catalog.TableID(len(r))]
}
