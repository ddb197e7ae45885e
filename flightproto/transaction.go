package flightproto

import (
	"context"
	"strings"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/internal/types/rowid"
)

// The actions that serve open transactions.
const (
	ActionLock = "skein.lock" // pb.LockRequest -> pb.LockResponse
	ActionKeep = "skein.keep" // pb.KeepRequest -> pb.KeepResponse
)

// SubjectKeep is the subject of the envelope of a pb.KeepRequest.
const SubjectKeep = "keep"

// Lock locks rows and keys for a transaction.
func (c *Conn) Lock(ctx context.Context, request *pb.LockRequest) (*pb.LockResponse, error) {
	return c.LockIn(ctx, compat.Cluster{}, request)
}

// LockIn is Lock in the cheapest way that the cluster's version allows.
func (c *Conn) LockIn(ctx context.Context, cluster compat.Cluster, request *pb.LockRequest) (*pb.LockResponse, error) {
	response := &pb.LockResponse{}
	body, err := wire.Encode(request, wire.MaxMessageBytes)
	if err != nil {
		return response, err
	}
	return response, c.callIn(ctx, cluster, ActionLock, body, response)
}

// Keep is the heartbeat of open transactions. It also releases the locks of ended ones.
func (c *Conn) Keep(ctx context.Context, request *pb.KeepRequest) (*pb.KeepResponse, error) {
	response := &pb.KeepResponse{}
	return response, c.call(ctx, ActionKeep, request, response)
}

// SubtransactionID returns the id of a subtransaction, which shares the locks and the
// heartbeat of its parent. The suffix makes it unique.
func SubtransactionID(parent, suffix string) string { return parent + "~" + suffix }

// ParentTransaction returns the parent of a subtransaction, and any other id unchanged.
func ParentTransaction(id string) string {
	parent, _, _ := strings.Cut(id, "~")
	return parent
}

// EncodeRowSet returns the wire form of a set of row ids, which is empty for an empty set.
func EncodeRowSet(set *roaring64.Bitmap) []byte { return rowid.Encode(set) }

// DecodeRowSet reverses EncodeRowSet.
func DecodeRowSet(encoded []byte) (roaring64.Bitmap, error) {
	set, why := rowid.Decode(encoded)
	if why != nil {
		return set, why
	}
	return set, nil
}
