package flightproto

import (
	"context"
	"math"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"skein/flightproto/pb"
	"skein/internal/base/usage"
)

// This file carries a worker's pb.Usage to the gateway, in messages that would be sent anyway.

// usageTrailer is the trailer of a stream with an encoded pb.Usage.
const usageTrailer = "skein-usage-bin"

// EncodeUsage returns the report of a reading.
func EncodeUsage(t usage.Totals) *pb.Usage {
	return &pb.Usage{CpuNanos: unsigned(t.CPU), MemoryBytes: unsigned(t.Memory), ScannedBytes: unsigned(t.Scanned), FetchedBytes: unsigned(t.Fetched)}
}

// DecodeUsage reverses EncodeUsage. A nil report has used nothing.
func DecodeUsage(u *pb.Usage) usage.Totals {
	signed := func(n uint64) int64 { return int64(min(n, math.MaxInt64)) }
	return usage.Totals{
		CPU: time.Duration(signed(u.GetCpuNanos())), Memory: signed(u.GetMemoryBytes()),
		Scanned: signed(u.GetScannedBytes()), Fetched: signed(u.GetFetchedBytes()),
	}
}

// UsageTrailer returns the trailer with a report, or no trailer for nil.
func UsageTrailer(u *pb.Usage) metadata.MD {
	raw, err := proto.Marshal(u)
	if u == nil || err != nil {
		return nil
	}
	return metadata.Pairs(usageTrailer, string(raw))
}

// usageOf returns the report in a trailer, or nil.
func usageOf(trailer metadata.MD) *pb.Usage {
	values, u := trailer.Get(usageTrailer), &pb.Usage{}
	if len(values) != 1 || proto.Unmarshal([]byte(values[0]), u) != nil {
		return nil
	}
	return u
}

// Usage returns the worker's report at the end of the stream, and nil before.
func (s *Stream) Usage() *pb.Usage {
	if !s.over {
		return nil
	}
	return usageOf(s.get.Trailer())
}

// Usage returns the worker's report, or nil. It may be called only after Next has returned the end.
func (f *Forwarder) Usage() *pb.Usage { return usageOf(f.get.Trailer()) }

// Usage returns the worker's report if the whole answer has arrived, and else nil.
func (p *Puller) Usage() *pb.Usage { return p.usage }

// SetUsage gives EndPull a report to send.
func (w *BatchWriter) SetUsage(u *pb.Usage) { w.usage = u }

// SetLocalUsage passes a report to the caller of LocalPuller.PullLocal, whose writer is to.
func SetLocalUsage(to flight.DataStreamWriter, u *pb.Usage) {
	if rows, ok := to.(*bufferedRows); ok {
		rows.usage = u
	}
}

// CancelWithUsage is Cancel, but returns what the query has used on the worker. That is nil if the worker does not know.
func (c *Conn) CancelWithUsage(ctx context.Context, queryID, reason string, authorization []byte) (*pb.Usage, error) {
	response := &pb.CancelResponse{}
	err := c.call(ctx, ActionCancel, &pb.CancelRequest{QueryId: queryID, Reason: reason, Authorization: authorization}, response)
	return response.GetUsage(), err
}
