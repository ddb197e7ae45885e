package flightproto

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"skein/exec"
	"skein/flightproto/pb"
	"skein/internal/base/threshold"
)

// EncodeKeys encodes the dynamic filters of an exchange's consumer. The message shares the sets' words.
func EncodeKeys(keys []exec.KeySet) []*pb.KeySet {
	out := make([]*pb.KeySet, len(keys))
	for i, k := range keys {
		out[i] = &pb.KeySet{Column: uint32(k.Column), Exact: k.Exact, Low: k.Low, Words: k.Words, List: k.List, Digest: k.Digest}
	}
	return out
}

// DecodeKeys reverses EncodeKeys. exec.KeySet.Check validates the sets for an exchange.
func DecodeKeys(list []*pb.KeySet) []exec.KeySet {
	out := make([]exec.KeySet, len(list))
	for i, k := range list {
		out[i] = exec.KeySet{Column: int(k.GetColumn()), Exact: k.GetExact(), Low: k.GetLow(), Words: k.GetWords(), List: k.GetList(), Digest: k.GetDigest()}
	}
	return out
}

// TicketKeys returns the sets for Ticket.keys, or nil if they are too large for a ticket with that authorization.
func TicketKeys(keys []exec.KeySet, authorization []byte) *pb.KeysRequest {
	request := &pb.KeysRequest{Sets: EncodeKeys(keys)}
	if proto.Size(request) <= threshold.TicketKeyBytes.Int() && len(authorization) <= MaxTicketBytes/4 {
		return request
	}
	return nil
}

// TellKeys sends the dynamic filters to a producer that waits for them. It has an effect only before the first Next. A
// set with a digest is offered first, and sent only if no other consumer sends it.
func (s *Stream) TellKeys(ctx context.Context, keys []exec.KeySet) error {
	wanted, err := s.tell(ctx, keys, nil)
	if err != nil || len(wanted) == 0 {
		return err
	}
	_, err = s.tell(ctx, keys, wanted)
	return err
}

// tell sends the sets of the wanted columns and those without a digest, and offers the others.
func (s *Stream) tell(ctx context.Context, keys []exec.KeySet, wanted []uint32) ([]uint32, error) {
	sets := EncodeKeys(keys)
	for i, set := range sets {
		if len(set.Digest) > 0 && !slices.Contains(wanted, set.Column) {
			sets[i] = &pb.KeySet{Column: set.Column, Digest: set.Digest}
		}
	}
	response := &pb.KeysResponse{}
	err := s.conn.call(ctx, ActionKeys, &pb.KeysRequest{
		QueryId: s.ticket.GetQueryId(), Fragment: s.ticket.GetFragment(), Exchange: s.ticket.GetExchange(),
		Sets: sets, Authorization: s.envelope(),
	}, response)
	return response.GetWanted(), err
}

// TellKeysWithin is TellKeys with a time limit. After a failure it asks for all rows instead, so
// that the producer does not go on waiting. It returns the first error.
func (s *Stream) TellKeysWithin(ctx context.Context, keys []exec.KeySet, limit time.Duration) error {
	tell := func(keys []exec.KeySet) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return s.TellKeys(ctx, keys)
	}
	err := tell(keys)
	if err != nil {
		_ = tell(nil)
	}
	return err
}
