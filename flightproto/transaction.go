package flightproto

import (
	"context"
	"encoding/binary"
	"strings"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/flightproto/pb"
	"skein/sqlstate"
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
	response := &pb.LockResponse{}
	return response, c.call(ctx, ActionLock, request, response)
}

// Keep renews open transactions and releases the locks of ended ones.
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
func EncodeRowSet(set *roaring64.Bitmap) []byte {
	if set.IsEmpty() {
		return nil
	}
	encoded, _ := set.ToBytes() // writing to memory cannot fail
	return encoded
}

// DecodeRowSet reverses EncodeRowSet.
func DecodeRowSet(encoded []byte) (set roaring64.Bitmap, err error) {
	if len(encoded) == 0 {
		return set, nil
	}
	// The library allocates as many buckets as the first eight bytes ask for.
	if len(encoded) < 8 || binary.LittleEndian.Uint64(encoded) > uint64(len(encoded)) {
		return set, sqlstate.New(sqlstate.ProtocolViolation, "a set of row ids is shorter than it says")
	}
	if err = set.UnmarshalBinary(encoded); err == nil {
		err = set.Validate()
	}
	if err != nil {
		return roaring64.Bitmap{}, sqlstate.New(sqlstate.ProtocolViolation, "a set of row ids is damaged: %w", err)
	}
	return set, nil
}
