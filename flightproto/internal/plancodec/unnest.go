package plancodec

import (
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/planner"
)

func encodeUnnest(op *planner.UnnestOp) (*pb.Operator, error) {
	lists, err := encodeOrdinal(op.Lists)
	if err != nil {
		return nil, err
	}
	schema, err := EncodeSchema(op.Schema)
	if err != nil {
		return nil, err
	}
	return &pb.Operator{Kind: &pb.Operator_Unnest{Unnest: &pb.UnnestOp{Lists: lists, Outer: op.Outer, Schema: schema}}}, nil
}

func decodeUnnest(p *pb.UnnestOp) (planner.Operator, error) {
	if p.GetSchema() == nil {
		return nil, wire.Malformed("unnest without a schema")
	}
	schema, err := DecodeSchema(p.GetSchema())
	if err != nil {
		return nil, err
	}
	return &planner.UnnestOp{Lists: int(p.GetLists()), Outer: p.GetOuter(), Schema: schema}, nil
}
