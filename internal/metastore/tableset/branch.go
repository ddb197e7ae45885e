package tableset

import (
	"reflect"

	"skein/catalog"
	"skein/internal/metastore/recordset"
)

// Follow makes a new clone a branch of its origin. See package recordset.
func (s *Set) Follow(origin *Set) {
	s.byID.Follow(origin.byID)
	s.views.Follow(origin.views)
	s.names.Follow(origin.names)
}

// Rebase gives the branch of a transaction the later changes of its origin. It reports false if the transaction's changes
// might have had another effect after those, and the branch is then useless. locks has the tables that it has just locked.
func (s *Set) Rebase(locks map[catalog.TableID]bool) bool {
	for _, in := range []*recordset.Set[catalog.TableID, *Record]{s.byID, s.views} {
		for _, u := range in.Pull() {
			r, ok := rebased(u, locks)
			if !ok {
				return false
			}
			s.replace(in, u.Key, r)
		}
	}
	return s.names.Rebase()
}

// rebased returns a branch's record after a change in its origin. A transaction itself creates hidden tables, adds tablets,
// and takes and renews locks between its changes, so none of that may count as a conflict.
func rebased(u recordset.Upstream[catalog.TableID, *Record], locks map[catalog.TableID]bool) (_ *Record, ok bool) {
	unseen := func(r *Record) bool { return r == nil || r.Hidden }
	if !u.Written() {
		return u.Now, !u.Read || unseen(u.Was) && unseen(u.Now) || sameDefinition(u.Was, u.Now)
	}
	if !sameDefinition(u.Was, u.Now) {
		return nil, false
	}
	was, now := u.Was.Table, u.Now.Table
	if was.Version == now.Version { // Previews have neither tablets nor the ends of leases.
		return u.Own, true
	}
	if u.Own == nil || was.Lock != nil || now.Lock == nil || !locks[u.Key] {
		return nil, false
	}
	r, t := *u.Own, *u.Own.Table
	r.Table, t.Lock = &t, now.Lock
	return &r, true
}

// sameDefinition reports whether two records differ at most in their tablets, their history and their write locks.
func sameDefinition(a, b *Record) bool {
	if a == nil || b == nil || a.Hidden != b.Hidden {
		return false
	}
	x, y := *a.Table, b.Table
	if x.Lock != nil && x.Lock.Copy != 0 || y.Lock != nil && y.Lock.Copy != 0 { // The copy ends with the table.
		return false
	}
	x.Tablets, x.Layout, x.Lock, x.WriteEpoch, x.Version = y.Tablets, y.Layout, y.Lock, y.WriteEpoch, y.Version
	return reflect.DeepEqual(&x, y)
}
