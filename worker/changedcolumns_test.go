package worker_test

import (
	"testing"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

func TestPatchesThatAWorkerCannotBuild(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n, table := c.nodes[0], c.createTable("t", []int{0}, 0)
	for name, header := range map[string]*pb.WriteHeader{
		"the key":           {ChangedColumns: []uint32{0}},
		"an unknown column": {ChangedColumns: []uint32{4}},
		"a column twice":    {ChangedColumns: []uint32{1, 1}},
		"with deletes":      {ChangedColumns: []uint32{1}, Deletes: true},
		"with its commit":   {ChangedColumns: []uint32{1}, AutoCommit: true},
	} {
		header.TransactionId = name
		if _, err := n.change(table, header, table.ArrowSchema(), nil); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
			t.Errorf("%s: %v", name, err)
		}
	}
	// A countedTablet cannot build patches, like a replica that has left. The reason makes the gateway send whole rows.
	_, err := n.change(table, &pb.WriteHeader{TransactionId: "w", ChangedColumns: []uint32{1}}, table.ArrowSchema(), nil)
	if sqlstate.CodeOf(err) != sqlstate.SerializationFailure || flightproto.ReasonOf(err) != flightproto.TabletMoved {
		t.Errorf("without a replica: %v", err)
	}
}
