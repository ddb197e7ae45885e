package plancodec

import (
	"skein/catalog"
	"skein/flightproto/pb"
	"skein/planner"
)

func encodeWrite(op *planner.TabletWrite) *pb.Operator {
	return &pb.Operator{Kind: &pb.Operator_TabletWrite{TabletWrite: &pb.TabletWrite{
		TableId: uint64(op.Table.ID), TabletId: uint64(op.Tablet), MaxRows: op.MaxRows, MaxBytes: op.MaxBytes,
	}}}
}

func decodeWrite(p *pb.TabletWrite, tables TableResolver) (planner.Operator, error) {
	table, err := tables(catalog.TableID(p.GetTableId()))
	if err != nil {
		return nil, err
	}
	return &planner.TabletWrite{Table: table, Tablet: catalog.TabletID(p.GetTabletId()), MaxRows: p.GetMaxRows(), MaxBytes: p.GetMaxBytes()}, nil
}
