package plancodec

import (
	"slices"

	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/internal/exec/aggregate"
	"skein/planner"
)

func encodeKeySample(op *planner.KeySample) (*pb.Operator, error) {
	keys, err := encodeSortKeys(op.Keys)
	return &pb.Operator{Kind: &pb.Operator_KeySample{KeySample: &pb.KeySample{Keys: keys, Rows: uint32(op.Rows)}}}, err
}

func encodeRangeNumber(op *planner.RangeNumber) (*pb.Operator, error) {
	keys, err := encodeSortKeys(op.Keys)
	if err != nil {
		return nil, err
	}
	schema, err := EncodeSchema(op.Schema)
	out := &pb.RangeNumber{Keys: keys, Ranges: uint32(op.Ranges), Schema: schema}
	return &pb.Operator{Kind: &pb.Operator_RangeNumber{RangeNumber: out}}, err
}

func decodeRangeNumber(p *pb.RangeNumber) (planner.Operator, error) {
	schema, err := DecodeSchema(p.GetSchema())
	if err != nil {
		return nil, err
	}
	if schema == nil {
		return nil, wire.Malformed("range numbers without a schema")
	}
	return &planner.RangeNumber{Keys: decodeSortKeys(p.GetKeys()), Ranges: int(p.GetRanges()), Schema: schema}, nil
}

func encodeRangeWindow(op *planner.RangeWindow) (*pb.RangeWindow, error) {
	window, err := encodeWindow(op.Window)
	return &pb.RangeWindow{Window: window.GetWindow(), Range: uint32(op.Range), Edge: uint32(op.Edge)}, err
}

// decodeRangeWindow checks all from which the schema of a summary is derived.
func decodeRangeWindow(p *pb.RangeWindow) (*planner.RangeWindow, error) {
	w, err := decodeWindow(p.GetWindow())
	if err != nil {
		return nil, err
	}
	if w.Schema == nil || w.Schema.NumFields() < len(w.Calls) || p.GetEdge() == 0 {
		return nil, wire.Malformed("a window over a range lacks its schema or its edge")
	}
	outside := func(column int) bool { return column >= w.Schema.NumFields()-len(w.Calls) }
	for _, c := range w.Calls {
		if f := aggregate.Get(c.Func); slices.ContainsFunc(c.Args, outside) || len(c.Args) < len(f.Params) && !f.Star {
			return nil, wire.Malformed("window function %s has the arguments %v", c.Func, c.Args)
		}
	}
	return &planner.RangeWindow{Window: w, Range: int(p.GetRange()), Edge: int(p.GetEdge())}, nil
}
