package scheduler

import (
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
