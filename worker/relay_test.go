package worker_test

import (
	"testing"

	"skein/flightproto/pb"
	"skein/sqlstate"
	"skein/storage"
)

func TestRelayTakesOnlyTheWritesOfItsTransaction(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	table := c.createTable("t", nil, 0)
	encode := func(command storage.Command) []byte {
		entry, err := storage.EncodeCommand(command)
		if err != nil {
			t.Fatal(err)
		}
		return entry
	}
	relay := func(entry []byte) (*pb.TransactResponse, error) {
		return c.nodes[0].conn.Transact(t.Context(), &pb.TransactRequest{
			Step: pb.TransactRequest_RELAY, TransactionId: "mine", TabletId: uint64(table.Tablets[0].ID), Command: entry,
		})
	}
	for name, entry := range map[string][]byte{
		"nothing":             nil,
		"no command":          []byte("junk"),
		"another transaction": encode(storage.Resolve{Txn: "theirs"}),
		"no write":            encode(storage.Truncate{Txn: "mine", Timestamp: 1}),
	} {
		if _, err := relay(entry); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
			t.Errorf("%s: %v", name, err)
		}
	}
	response, err := relay(encode(storage.Resolve{Txn: "mine"}))
	if err != nil {
		t.Fatal(err)
	}
	if result, err := storage.DecodeResult(response.GetResult()); err != nil || result.Outcome != storage.Aborted {
		t.Errorf("the answer is %+v, %v", result, err)
	}
}
