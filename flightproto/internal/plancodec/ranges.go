package plancodec

import (
	"skein/catalog"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/internal/base/keyrange"
	"skein/planner"
)

// EncodeRanges encodes ranges of tablets.
func EncodeRanges(ranges []planner.TabletRange) (out []*pb.TabletRange) {
	for _, r := range ranges {
		out = append(out, &pb.TabletRange{TabletId: uint64(r.Tablet), FirstRow: r.FirstRow, EndRow: r.EndRow})
	}
	return out
}

// DecodeRanges reverses EncodeRanges.
func DecodeRanges(ranges []*pb.TabletRange) (out []planner.TabletRange) {
	for _, r := range ranges {
		out = append(out, planner.TabletRange{Tablet: catalog.TabletID(r.GetTabletId()), FirstRow: r.GetFirstRow(), EndRow: r.GetEndRow()})
	}
	return out
}

// checkRanges refuses a scan of an empty range, or of a tablet that its table no longer has.
func checkRanges(scan *planner.TabletScan) error {
	ranges := scan.Reads()
	if ranges[0].Tablet != scan.Tablet {
		return wire.Malformed("the scan of tablet %d begins with tablet %d", scan.Tablet, ranges[0].Tablet)
	}
	for i, tablet := range scan.Descriptors() {
		if r := ranges[i]; tablet == nil {
			return wire.TabletReplaced(scan.Table, r.Tablet)
		} else if r.EndRow != 0 && r.EndRow <= r.FirstRow {
			return wire.Malformed("a scan reads the rows [%d, %d) of tablet %d", r.FirstRow, r.EndRow, r.Tablet)
		}
	}
	return nil
}

func encodeBuckets(ranges []planner.BucketRange) (bounds []uint32) {
	for _, r := range ranges {
		bounds = append(bounds, r.Low, r.High)
	}
	return bounds
}

func decodeBuckets(bounds []uint32) (ranges []planner.BucketRange, err error) {
	if len(bounds)%2 != 0 {
		return nil, wire.Malformed("ranges of buckets have %d bounds", len(bounds))
	}
	for i := 0; i < len(bounds); i += 2 {
		ranges = append(ranges, planner.BucketRange{Low: bounds[i], High: bounds[i+1]})
	}
	return ranges, nil
}

// decodeKeyMap returns the key ranges of an exchange, or nil. The partitioner checks them.
func decodeKeyMap(p *pb.Exchange) *keyrange.Map {
	if len(p.GetRangeBounds())+len(p.GetRangeOwners()) == 0 {
		return nil
	}
	return &keyrange.Map{Bounds: p.GetRangeBounds(), Owners: p.GetRangeOwners()}
}

func encodeKeyFilter(f *keyrange.Filter) *pb.KeyFilter {
	if f == nil {
		return nil
	}
	return &pb.KeyFilter{Column: uint32(f.Column), Bounds: f.Bounds, First: f.First}
}

func decodeKeyFilter(p *pb.KeyFilter, table *catalog.Table) (*keyrange.Filter, error) {
	if p == nil {
		return nil, nil
	}
	f := &keyrange.Filter{Column: int(p.GetColumn()), Set: keyrange.Set{Bounds: p.GetBounds(), First: p.GetFirst()}}
	if f.Column >= len(table.Columns) || !keyrange.Supports(table.Columns[f.Column].Type) || !f.Bounds.Ascending() || table.ChangesAfter != 0 {
		return nil, wire.Malformed("the scan of table %s has invalid key ranges for column %d", table.QualifiedName(), f.Column)
	}
	return f, nil
}
