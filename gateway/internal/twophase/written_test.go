package twophase

import (
	"testing"
	"time"

	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/gatewaytest"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// A table is dropped between the gateway's check and a commit in the meta group.
func TestMetaGroupCommitsRowsOfADroppedTable(t *testing.T) {
	t.Parallel()
	f := gatewaytest.NewCluster(t, 1)
	meta := *f.Metadata.Load()
	f.Workers[0].OnTransact = func(*pb.TransactRequest) (*pb.TransactResponse, error) {
		return &pb.TransactResponse{Outcome: pb.TransactResponse_PREPARED}, nil
	}
	f.Workers[0].OnCommit = func(r metastore.CommitTransaction) (metastore.TableReply, error) {
		after := meta
		after.Version, after.Tables = meta.Version+2, nil
		f.Metadata.Store(&after)
		if r.Written != nil {
			return metastore.TableReply{}, sqlstate.New(sqlstate.SerializationFailure, "the table was dropped")
		}
		// It lies above the timestamps that the gateway has closed.
		return metastore.TableReply{Version: after.Version, Timestamp: hlc.TimestampOf(time.Now().Add(100 * time.Millisecond))}, nil
	}
	c := clientOf(t, f)
	err := c.Commit(t.Context(), &Commit{
		ID: cluster.NewID(), Snapshot: c.cluster.Current(), Tables: meta.Tables, Participants: []*Participant{{Tablet: 2}},
		Catalog: []metastore.CatalogChange{{View: &metastore.CreateView{}}},
	})
	if sqlstate.CodeOf(err) != sqlstate.SerializationFailure {
		t.Errorf("got %v, want a serialization failure", err)
	}
}
