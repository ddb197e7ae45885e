package worker

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sqlstate"
)

// maxPartitionReads bounds the concurrent reads of one partition, which no gateway admits.
const maxPartitionReads = 8

// getPartition serves an authorized ticket from the plan that it carries. Each such read is a query of its own, which a
// cancel of the ticket's statement ends.
func (s *fragmentService) getPartition(ticket *pb.Ticket, stream flight.FlightService_DoGetServer) error {
	partition, claims, err := s.auth.authority.OpenPartition(ticket)
	if err != nil {
		return err
	}
	timedOut := flightproto.WithReason(flightproto.Cancelled,
		sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to statement timeout").WithHint("Run the statement again."))
	limited, left := partition.GetDeadlineUnixMillis() != 0, time.UnixMilli(partition.GetDeadlineUnixMillis()).Sub(walltime.Now())
	if limited && left <= 0 {
		return timedOut
	}
	q, err := s.startPartition(stream.Context(), partition.GetStart(), claims)
	if err != nil {
		return err
	}
	if limited {
		defer time.AfterFunc(left, func() { s.registry.fail(q, timedOut) }).Stop()
	}
	out, start, err := s.registry.claim(q.id, planner.FragmentID(ticket.GetFragment()), planner.ExchangeID(ticket.GetExchange()), 0)
	if err != nil {
		return err
	}
	return s.stream(out, start, ticket, stream)
}

// altered reports whether a fragment's table has changed since its start. Its scan would fail, unlike that of a partition.
func (s *fragmentService) altered(f *fragment) bool {
	scan, ok := f.plan.Operators[0].(*planner.TabletScan)
	if !ok || scan.Table.AsOf != 0 {
		return false
	}
	now, ok := s.node.Metadata().Table(scan.Table.ID)
	return ok && now.Version != scan.Table.Version
}

// startPartition registers the fragment of a partition, for the user of its ticket.
func (s *fragmentService) startPartition(ctx context.Context, request *pb.StartRequest, ticket *flightproto.Claims) (_ *query, err error) {
	if err := s.replicas.awaitMetadata(ctx, request.GetMetadataVersion()); err != nil {
		return nil, err
	}
	meta := s.node.Metadata()
	prefix := ticket.Subject + "+" + ticket.Pull + "+"
	request.QueryId = prefix + rand.Text()
	request.MetadataVersion = meta.Version // Tablets that were added since have no rows of this partition.
	request.Authorization, err = s.auth.authority.Sign(flightproto.Claims{
		User: ticket.User, Subject: request.QueryId, Expires: s.auth.authority.Now().Add(s.cfg.maxLease),
	})
	if err != nil {
		return nil, err
	}
	for _, op := range request.GetFragments()[0].GetOperators() {
		if scan := op.GetTabletScan(); scan != nil {
			followSplits(meta, scan)
		}
	}
	q, fragments, err := s.register(ctx, request)
	if err == nil && s.registry.countPrefix(prefix) > maxPartitionReads {
		err = sqlstate.New(sqlstate.TooManyRequests, "this worker already serves %d reads of the endpoint", maxPartitionReads).
			WithHint("Finish or cancel one of them.")
		s.registry.end(fragments[0])
	}
	return q, err
}

// countPrefix counts the queries whose ids begin with a prefix.
func (r *registry) countPrefix(prefix string) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id := range r.queries {
		if strings.HasPrefix(id, prefix) {
			n++
		}
	}
	return n
}

// followSplits makes a scan read the tablets into which its own were split. It leaves a tablet whose rows cannot be told
// from others any more, so the scan fails: one that was merged, or one of which it reads a range of row ids.
func followSplits(meta *metastore.MetaSnapshot, scan *pb.TabletScan) {
	ranges := scan.GetRanges()
	if len(ranges) == 0 {
		ranges = []*pb.TabletRange{{TabletId: scan.GetTabletId()}}
	}
	for _, s := range meta.Successors { // Their ids ascend, so a tablet comes before its successors.
		at := slices.IndexFunc(ranges, func(r *pb.TabletRange) bool {
			return catalog.TabletID(r.GetTabletId()) == s.Tablet && r.GetFirstRow() == 0 && r.GetEndRow() == 0
		})
		if at < 0 || len(s.Followers) < 2 {
			continue
		}
		ranges = slices.Delete(ranges, at, at+1)
		for _, id := range s.Followers {
			ranges = append(ranges, &pb.TabletRange{TabletId: uint64(id)})
		}
		scan.TabletId, scan.Ranges = ranges[0].GetTabletId(), ranges
	}
}
