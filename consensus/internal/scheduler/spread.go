package scheduler

import (
	"context"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
)

// splitParts is the number of tablets that one tablet should be split into.
func splitParts(p metastore.SpreadPolicy, t *catalog.Table, tablet, total metastore.Size) int {
	want := p.Tablets(total)
	if want == 1 {
		return 1
	}
	if t.Keyless() {
		// Writers add tablets and fill the smallest. Rows are copied only from a
		// large tablet that holds far more than one worker's share.
		want = min(want, p.Workers)
		if len(t.Tablets) >= want && p.Weight(tablet) < 2 {
			return 1
		}
	}
	shares := float64(want) * p.Weight(tablet) / p.Weight(total)
	return max(min(int(shares+0.25), catalog.MaxSplitParts, metastore.MaxTablets-len(t.Tablets)+1), 1)
}

// spread starts the split of a tablet that this node leads, if the tablet holds
// too much of its table. It reports whether it tried one. It is the form of even
// while the gate compat.ColocationGroups is closed.
func (r *reshaper) spread(ctx context.Context, snapshot *metastore.MetaSnapshot, t *catalog.Table, policy metastore.SpreadPolicy, total metastore.Size) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, reshapeTimeout)
	defer cancel()
	for i := range t.Tablets {
		tablet := &t.Tablets[i]
		replica, here := r.Host.Tablet(tablet.ID)
		if !here || r.loads[tablet.ID] == nil {
			continue
		}
		size := metastore.Size{Rows: replica.Rows(), Bytes: replica.LiveBytes()}
		parts := splitParts(policy, t, size, total)
		if parts < 2 || size.Rows <= 2*r.indivisible[tablet.ID] || !maySpread(snapshot, t, tablet) || r.checkCopy(snapshot, tablet) != nil {
			continue
		}
		at, err := replica.Quantiles(ctx, t, tablet, parts)
		if err != nil {
			return true, err
		}
		if at == nil {
			r.indivisible[tablet.ID] = size.Rows
			continue
		}
		_, err = r.Meta.SplitTablet(ctx, metastore.SplitTablet{
			RequestID: uuid.NewString(), Tablet: tablet.ID, At: at, Automatic: true, AtUnixMS: time.Now().UnixMilli(),
		})
		return true, err
	}
	return false, nil
}

// checkRoom returns error 53100 unless all nodes of a tablet have room for a copy of some bytes.
func checkRoom(snapshot *metastore.MetaSnapshot, tablet *catalog.Tablet, bytes uint64) error {
	for _, replica := range tablet.Replicas {
		if err := snapshot.Space[replica.Node].Fits(replica.Node, membership.CopySpace(int64(bytes))); err != nil {
			return err
		}
	}
	return nil
}

// checkCopy is checkRoom for the rows and the history of some tablets on the same nodes.
func (r *reshaper) checkCopy(snapshot *metastore.MetaSnapshot, tablets ...*catalog.Tablet) error {
	var bytes uint64
	for _, tablet := range tablets {
		if replica, ok := r.Host.Tablet(tablet.ID); ok {
			bytes += replica.LiveBytes() + replica.HistoryBytes()
		}
	}
	return checkRoom(snapshot, tablets[0], bytes)
}

// maySpread reports whether a tablet may be split to spread its table. Tablets
// that CREATE TABLE declared stay, because colocated joins depend on them.
// reshape_pause applies only after a job that was aborted or that a user started.
func maySpread(s *metastore.MetaSnapshot, t *catalog.Table, tablet *catalog.Tablet) bool {
	id := tablet.ID
	declared := len(t.Tablets) > 1 && !t.Keyless() && !isSuccessor(s, id) && !inherited(t, tablet)
	_, busy := s.JobOf(id)
	return !declared && !busy && !reshapedLately(s, id, func(job *metastore.Job, r metastore.Reshape) bool {
		return job.State == metastore.JobAborted || !r.Automatic
	})
}

// tableSize estimates the size of a table. Reports of other nodes have bytes
// only, so their rows are derived from the local replicas. A tablet without a
// report counts as an average local one.
func (r *reshaper) tableSize(t *catalog.Table, reported map[catalog.TabletID]uint64) metastore.Size {
	var local metastore.Size
	var hosted, unknown, remote uint64
	for i := range t.Tablets {
		if replica, ok := r.Host.Tablet(t.Tablets[i].ID); ok {
			hosted++
			local = local.Plus(metastore.Size{Rows: replica.Rows(), Bytes: replica.LiveBytes()})
		} else if bytes := reported[t.Tablets[i].ID]; bytes > 0 {
			remote += bytes + bytes/4 // reports are rounded down by up to a third
		} else {
			unknown++
		}
	}
	if local.Bytes == 0 {
		return metastore.Size{Bytes: remote}
	}
	remote += local.Bytes / hosted * unknown
	return local.Plus(metastore.Size{Rows: uint64(float64(local.Rows) * float64(remote) / float64(local.Bytes)), Bytes: remote})
}
