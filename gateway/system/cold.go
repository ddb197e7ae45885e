package system

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
)

// storedBytes says where the segments of some replicas are.
type storedBytes struct{ local, cold uint64 }

// addReplica counts a replica. status may be nil.
func (b *storedBytes) addReplica(status *flightproto.TabletStatus) {
	if status != nil {
		b.local, b.cold = b.local+status.Local(), b.cold+status.ColdBytes
	}
}

func (r *rows) setStored(b storedBytes) { r.set("local_bytes", b.local).set("cold_bytes", b.cold) }

// setStoredBytes fills the columns local_bytes and cold_bytes with one replica of each of some tablets, unless they may
// count rows that policies hide from the role.
func setStoredBytes(s *State, r *rows, t *catalog.Table, tablets []catalog.Tablet) {
	if hidesRows(s, t) {
		return
	}
	var sum storedBytes
	for i := range tablets {
		sum.addReplica(s.furthest(&tablets[i]))
	}
	r.setStored(sum)
}

// setCooling fills the columns of skein.tables that describe cold rows.
func setCooling(s *State, r *rows, t *catalog.Table) {
	if t.ColdAfter != nil {
		r.set("cold_after", arrow.MonthDayNanoInterval{Nanoseconds: t.ColdAfter.Nanoseconds()})
	}
	setStoredBytes(s, r, t, t.Tablets)
}

// setBucketUse fills the columns of skein.nodes that describe cold rows. Like the column bytes, they omit internal tables.
func setBucketUse(r *rows, w *flightproto.WorkerStatus) {
	var sum storedBytes
	for i := range w.Tablets {
		if !metastore.IsInternal(w.Tablets[i].Table) {
			sum.addReplica(&w.Tablets[i])
		}
	}
	r.setStored(sum)
	if b := &w.Bucket; b.Configured {
		r.set("bucket_requests", b.Requests).set("bucket_failures", b.FailedRequests).
			set("disk_cache_hits", b.CacheHits).set("disk_cache_misses", b.CacheMisses).set("disk_cache_bytes", b.CacheBytes)
	}
}
