package flightproto

import (
	"context"
	"math"
	"time"

	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/internal/base/fastpath"
	"skein/planner"
)

// maxReported bounds the fragments of one report and the operators of one
// fragment: far more than a worker holds or a plan has.
const maxReported = 1 << 14

// EncodeReport encodes what fragments did.
func EncodeReport(fragments []planner.FragmentStats) *pb.ReportResponse {
	out := &pb.ReportResponse{Fragments: make([]*pb.FragmentReport, len(fragments))}
	for i, f := range fragments {
		p := &pb.FragmentReport{
			Fragment: uint32(f.Fragment), Node: f.Node, TimeNanos: unsigned(f.Time), MemoryBytes: unsigned(f.Memory),
			Operators: make([]*pb.OperatorReport, len(f.Operators)),
		}
		for k := range f.Operators {
			p.Operators[k] = encodeOperatorStats(&f.Operators[k])
		}
		out.Fragments[i] = p
	}
	return out
}

func encodeOperatorStats(s *planner.OperatorStats) *pb.OperatorReport {
	p := &pb.OperatorReport{
		Parts: uint32(s.Parts), Rows: s.Rows, Batches: s.Batches,
		TimeNanos: unsigned(s.Time), SelfNanos: unsigned(s.Self), CpuNanos: unsigned(s.CPU),
		MemoryBytes: unsigned(s.Memory), SpilledBytes: unsigned(s.Spilled), ReceivedBytes: unsigned(s.Received),
		DroppedRows: s.Dropped, FastPaths: uint32(s.Paths),
	}
	if s.Scan != nil {
		p.Scan = &pb.ScanReport{
			Segments: unsigned(s.Scan.Segments), SegmentsRead: unsigned(s.Scan.SegmentsRead),
			Blocks: unsigned(s.Scan.Blocks), BlocksRead: unsigned(s.Scan.BlocksRead), Rows: s.Scan.Rows,
			CacheHits: s.Scan.CacheHits, StoreReads: s.Scan.StoreReads,
			BucketRequests: s.Scan.BucketRequests, BucketBytes: s.Scan.BucketBytes, DiskCacheHits: s.Scan.DiskCacheHits,
			SegmentsReused: unsigned(s.Scan.SegmentsReused), SegmentsStored: unsigned(s.Scan.SegmentsStored),
		}
	}
	return p
}

// unsigned converts a count for the wire. Clock errors may make a small one negative.
func unsigned[T ~int | ~int64](n T) uint64 { return uint64(max(n, 0)) }

// DecodeReport reverses EncodeReport. It refuses what no worker would report
// with a *MalformedError or *SizeError.
func DecodeReport(p *pb.ReportResponse) ([]planner.FragmentStats, error) {
	if n := len(p.GetFragments()); n > maxReported {
		return nil, &wire.SizeError{What: "number of fragments in a report", Size: n, Limit: maxReported}
	}
	var d reportDecoder
	out := make([]planner.FragmentStats, len(p.GetFragments()))
	for i, f := range p.GetFragments() {
		if n := len(f.GetOperators()); n > maxReported {
			return nil, &wire.SizeError{What: "number of operators in a report", Size: n, Limit: maxReported}
		}
		out[i] = planner.FragmentStats{
			Fragment: planner.FragmentID(f.GetFragment()), Node: f.GetNode(),
			Time: time.Duration(d.signed(f.GetTimeNanos())), Memory: d.signed(f.GetMemoryBytes()),
			Operators: make([]planner.OperatorStats, len(f.GetOperators())),
		}
		for k, o := range f.GetOperators() {
			out[i].Operators[k] = d.operator(o)
		}
	}
	return out, d.err
}

// reportDecoder keeps the first error.
type reportDecoder struct{ err error }

func (d *reportDecoder) signed(n uint64) int64 {
	if n > math.MaxInt64 {
		d.err = wire.Malformed("a report has the count %d", n)
		return 0
	}
	return int64(n)
}

func (d *reportDecoder) small(n uint64) int {
	if n > math.MaxInt32 {
		d.err = wire.Malformed("a report has the count %d", n)
		return 0
	}
	return int(n)
}

func (d *reportDecoder) operator(o *pb.OperatorReport) planner.OperatorStats {
	s := planner.OperatorStats{
		Parts: d.small(uint64(o.GetParts())), Rows: o.GetRows(), Batches: o.GetBatches(),
		Time: time.Duration(d.signed(o.GetTimeNanos())), Self: time.Duration(d.signed(o.GetSelfNanos())), CPU: time.Duration(d.signed(o.GetCpuNanos())),
		Memory: d.signed(o.GetMemoryBytes()), Spilled: d.signed(o.GetSpilledBytes()), Received: d.signed(o.GetReceivedBytes()),
		Dropped: o.GetDroppedRows(), Paths: fastpath.Set(o.GetFastPaths()),
	}
	if scan := o.GetScan(); scan != nil {
		s.Scan = &planner.ScanStats{
			Segments: d.small(scan.GetSegments()), SegmentsRead: d.small(scan.GetSegmentsRead()),
			Blocks: d.small(scan.GetBlocks()), BlocksRead: d.small(scan.GetBlocksRead()), Rows: scan.GetRows(),
			CacheHits: scan.GetCacheHits(), StoreReads: scan.GetStoreReads(),
			BucketRequests: scan.GetBucketRequests(), BucketBytes: scan.GetBucketBytes(), DiskCacheHits: scan.GetDiskCacheHits(),
			SegmentsReused: d.small(scan.GetSegmentsReused()), SegmentsStored: d.small(scan.GetSegmentsStored()),
		}
	}
	return s
}

// Report ends a query that was started with measure and returns what its
// fragments on the worker did, without those that never ran. The authorization is
// for the query.
func (c *Conn) Report(ctx context.Context, queryID string, authorization []byte) ([]planner.FragmentStats, error) {
	response := &pb.ReportResponse{}
	if err := c.call(ctx, ActionReport, &pb.ReportRequest{QueryId: queryID, Authorization: authorization}, response); err != nil {
		return nil, err
	}
	return DecodeReport(response)
}

// Notices is Report for the notices of the query's file readers.
func (c *Conn) Notices(ctx context.Context, queryID string, authorization []byte) ([]string, error) {
	response := &pb.ReportResponse{}
	err := c.call(ctx, ActionReport, &pb.ReportRequest{QueryId: queryID, Authorization: authorization}, response)
	return response.GetNotices(), err
}

// ScanProgress is the progress of a query on one worker: its scans, their total and finished blocks of rows, and its
// fragments.
type ScanProgress struct{ Scans, Blocks, Done, Fragments uint64 }

// Progress asks how far a running query is on the worker; a query that it does
// not know has no scans and no fragments. The authorization is for the query.
func (c *Conn) Progress(ctx context.Context, queryID string, authorization []byte) (ScanProgress, error) {
	p, err := c.FullProgress(ctx, queryID, authorization)
	if err != nil {
		return ScanProgress{}, err
	}
	if p.GetBlocksDone() > p.GetBlocks() {
		return ScanProgress{}, wire.Malformed("progress reports %d of %d blocks read", p.GetBlocksDone(), p.GetBlocks())
	}
	return ScanProgress{Scans: p.GetScans(), Blocks: p.GetBlocks(), Done: p.GetBlocksDone(), Fragments: uint64(p.GetFragments())}, nil
}

// FullProgress is Progress with what clients have fetched from the worker.
func (c *Conn) FullProgress(ctx context.Context, queryID string, authorization []byte) (*pb.ScanProgress, error) {
	response := &pb.ReportResponse{}
	err := c.call(ctx, ActionReport, &pb.ReportRequest{QueryId: queryID, Authorization: authorization, Running: true}, response)
	return response.GetProgress(), err
}
