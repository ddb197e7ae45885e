package txn

import (
	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/flightproto/pb"
)

// earlyLock is a row that the lookup of an UPDATE or DELETE has locked, so that its statement needs no second request.
// A lookup never waits. If it does not get the lock, the statement requests it as usual.
type earlyLock struct {
	row  Row
	held bool
	// contended is as in pb.LockResponse. A second request would not report it again.
	contended bool
}

// EarlyRequest returns the request with which a lookup locks its row for a change, or nil if it must not. The caller
// runs inside Write, and passes the outcome to NoteEarly.
func (l *LockSet) EarlyRequest(table *catalog.Table, tablet catalog.TabletID) *pb.LockRequest {
	now, stored := l.catalog.stored(table.ID)
	if l.optimistic || l.catalog.Owns(table.ID) || !stored || now.Lock != nil || now.Version != table.Version {
		return nil
	}
	request := l.lockRequest(table, tablet, pb.LockRequest_NO_WAIT, l.snapshot.At(), roaring64.New())
	request.LeaderOnly, request.Savepoint = true, l.savepoint
	if l.mustJoin(table) {
		request.Join, request.Protected = pb.LockRequest_IF_OPEN, l.protected()
	}
	return request
}

// NoteEarly records what a worker has done with an EarlyRequest. response is nil if the lookup has failed.
func (l *LockSet) NoteEarly(table *catalog.Table, request *pb.LockRequest, worker string, response *pb.LookupResponse) {
	site := lockSite{catalog.TabletID(request.GetUncommitted().GetTabletId()), worker}
	switch outcome := response.GetLock().GetOutcome(); {
	case response == nil: // The lost reply may have granted the lock, and reported contention.
		l.sites[site], l.early = l.savepoint, earlyLock{contended: true}
	case response.GetLock() != nil && outcome != pb.LockResponse_CLOSED && outcome != pb.LockResponse_NOT_LEADER:
		l.sites[site] = l.savepoint
		if request.GetJoin() != pb.LockRequest_NONE {
			l.joined[table.ID] = joinedTable{table.Version, l.savepoint}
		}
		if outcome == pb.LockResponse_GRANTED {
			l.early = earlyLock{Row{site.tablet, response.GetRowId()}, true, l.early.contended || response.GetLock().GetContended()}
		}
	}
}

// useEarly removes the row that is locked already from the claims of its statement, and reports contention as lock does.
func (l *LockSet) useEarly(table *catalog.Table, wanted claims) error {
	early := l.early
	l.early = (earlyLock{})
	if early.held && wanted[early.row.Tablet] != nil {
		wanted[early.row.Tablet].rows.Remove(early.row.ID)
	}
	if early.contended {
		return l.snapshot.afterContention(table)
	}
	return nil
}
