package worker_test

import (
	"testing"

	"skein/flightproto"
	"skein/flightproto/pb"
)

// An upload waits only for the keys that are locked already. Of two concurrent ones, the later request for locks must
// therefore find the keys that both have staged.
func TestStagedKeysConflictOnlyWithTheSameKeys(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.uncounted.Store(true)
	n, table := c.nodes[0], c.createTable("t", []int{0}, 0)
	steps := []struct {
		txn  string
		from int
		want pb.LockResponse_Outcome
	}{
		{"first", 0, pb.LockResponse_GRANTED},
		{"disjoint", 100, pb.LockResponse_GRANTED},
		{"overlapping", 109, pb.LockResponse_BUSY},
	}
	staged := map[string][]*pb.Subtransaction{}
	for _, step := range steps {
		id := flightproto.SubtransactionID(step.txn, "1")
		result, err := n.write(table, 0, id, false, step.from, 10)
		if err != nil {
			t.Fatal(err)
		}
		staged[step.txn] = []*pb.Subtransaction{{Id: id, Segments: result.GetSegments()}}
	}
	for _, step := range steps {
		response, err := n.conn.Lock(t.Context(), &pb.LockRequest{
			TransactionId: step.txn, TableId: uint64(table.ID), Snapshot: n.clock.Now(), Mode: pb.LockRequest_NO_WAIT, CheckStaged: true,
			Uncommitted: &pb.Uncommitted{TabletId: uint64(table.Tablets[0].ID), Subtransactions: staged[step.txn]},
		})
		if err != nil || response.GetOutcome() != step.want {
			t.Errorf("%s: %v, %v", step.txn, response.GetOutcome(), err)
		}
	}
}
