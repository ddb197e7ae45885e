package txn

import (
	"context"
	"maps"
	"slices"

	"skein/catalog"
	"skein/flightproto/pb"
)

// lockSite is where a transaction may hold locks.
type lockSite struct {
	tablet catalog.TabletID
	worker string
}

// newSavepoint returns a number with which releaseSince can release the locks that are acquired from here on. SAVEPOINT
// uses it, and so does a statement that may have to release locks before it waits.
func (l *LockSet) newSavepoint() uint64 {
	l.savepoint++
	return l.savepoint
}

// releaseSince releases the locks that the transaction has acquired since a savepoint. Locks on an unreachable worker
// last until the transaction ends.
func (l *LockSet) releaseSince(first uint64) {
	l.early.held = false
	sites := maps.Clone(l.sites)
	if maps.DeleteFunc(sites, func(_ lockSite, last uint64) bool { return last < first }); len(sites) == 0 {
		return
	}
	maps.DeleteFunc(l.joined, func(_ catalog.TableID, j joinedTable) bool { return j.savepoint >= first })
	l.sendToSites(sites, &pb.KeepRequest{Rollback: &pb.KeepRequest_Rollback{TransactionId: l.id, First: first, Last: l.savepoint}})
	l.newSavepoint() // The request may arrive late, and must not release later locks.
}

// Mark returns a function that releases the locks which the transaction acquires from here on. The caller runs inside
// Write, and has undone the writes that needed those locks when it calls the function.
func (l *LockSet) Mark() (release func()) {
	savepoint := l.newSavepoint()
	return func() { l.releaseSince(savepoint) }
}

// released notes that a commit has released the locks of a site.
func (l *LockSet) released(site lockSite) { delete(l.sites, site) }

// unlock releases the remaining locks. Locks on an unreachable worker expire.
func (l *LockSet) unlock() {
	l.sendToSites(l.sites, &pb.KeepRequest{Ended: []string{l.id}})
	clear(l.sites)
	clear(l.joined)
}

// sendToSites sends a request to the workers of some sites.
func (l *LockSet) sendToSites(sites map[lockSite]uint64, request *pb.KeepRequest) {
	var workers []string
	for site := range sites {
		workers = append(workers, site.worker)
	}
	slices.Sort(workers)
	l.manager.sendKeep(context.Background(), slices.Compact(workers), request)
}
