package plancodec

import (
	"slices"

	"skein/catalog"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/planner"
)

func encodeWrite(op *planner.TabletWrite) *pb.Operator {
	out := &pb.TabletWrite{TableId: uint64(op.Table.ID), TabletId: uint64(op.Tablet), MaxRows: op.MaxRows, MaxBytes: op.MaxBytes}
	if op.Group != nil {
		out.RunRows, out.InOrder = op.Group.RunRows, op.Group.InOrder
		for _, id := range op.Group.Tablets {
			out.TabletIds = append(out.TabletIds, uint64(id))
		}
	}
	return &pb.Operator{Kind: &pb.Operator_TabletWrite{TabletWrite: out}}
}

func decodeWrite(p *pb.TabletWrite, tables TableResolver) (planner.Operator, error) {
	table, err := tables(catalog.TableID(p.GetTableId()))
	if err != nil {
		return nil, err
	}
	out := &planner.TabletWrite{Table: table, Tablet: catalog.TabletID(p.GetTabletId()), MaxRows: p.GetMaxRows(), MaxBytes: p.GetMaxBytes()}
	if len(p.GetTabletIds()) == 0 {
		return out, nil
	}
	out.Group = &planner.WriteGroup{RunRows: p.GetRunRows(), InOrder: p.GetInOrder()}
	for _, id := range p.GetTabletIds() {
		out.Group.Tablets = append(out.Group.Tablets, catalog.TabletID(id))
	}
	if at := slices.Index(planner.FindTablets(table, out.Group.Tablets), nil); at >= 0 {
		return nil, wire.TabletReplaced(table, out.Group.Tablets[at])
	}
	return out, nil
}
