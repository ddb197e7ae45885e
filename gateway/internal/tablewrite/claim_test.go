package tablewrite

import (
	"errors"
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/flightproto/pb"
)

func TestAKeylessWriteClaimsIfItsAnchorWasAdded(t *testing.T) {
	for added := range 3 {
		f := newCluster(t, 2)
		table := f.Metadata.Load().Tables[0]
		table.Partitioning, table.Tablets[added].Added = catalog.Partitioning{Kind: catalog.Unpartitioned}, 1
		for i := range table.Tablets {
			table.Tablets[i].BucketLow, table.Tablets[i].BucketHigh = 0, 0
		}
		claims := beginNamed(t, f, 0).needsClaim()
		if id := table.Tablets[added].ID; claims != (id == testKey.Tablets[testKey.home()]) {
			t.Errorf("tablet %d was added, and the write claims: %t", id, claims)
		}
	}
}

func TestAscendingKeysAreClaimedOnTheLastRange(t *testing.T) {
	w := beginNamed(t, newCluster(t, 1))
	table, key := *w.table, *testKey
	w.table, w.txn.named, table.Partitioning.Kind = &table, &key, catalog.Range
	for _, key.ID = range []string{"a", "b", "c", "d"} {
		if w.placeClaims(); w.txn.claimAt != table.Tablets[2].ID {
			t.Errorf("write %s claims on tablet %d", key.ID, w.txn.claimAt)
		}
	}
}

func TestReroutingOutlastsAnElection(t *testing.T) {
	f := newCluster(t, 1)
	first := testKey.transactions(f.Metadata.Load().Tables[0], 0)[0]
	var asked atomic.Int32
	f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
		switch {
		case r.GetTransactionId() != first:
		case r.GetWrite() != nil:
			return nil, errSealed
		case asked.Add(1) <= 6: // twice on each tablet
			return nil, errors.New("no outcome")
		}
		return obey(r)
	}
	if err := commitRows(t, beginNamed(t, f, 0), 1); err != nil {
		t.Error(err)
	}
}
