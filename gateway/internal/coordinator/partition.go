package coordinator

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/protobuf/proto"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/internal/base/compat"
	"skein/internal/base/walltime"
	"skein/planner"
)

const (
	// maxPartitionBytes leaves room in a ticket for its authorization.
	maxPartitionBytes = flightproto.MaxTicketBytes * 3 / 4
	// maxPartitionsBytes keeps a FlightInfo below the 4 MiB that gRPC clients accept by default.
	maxPartitionsBytes = 3 << 20
)

// partition returns what any replica needs to produce the rows of a direct endpoint. It returns nil if the ticket cannot
// carry that, or would outlive the uncommitted rows that it reads.
func (r *run) partition(x *planner.Exchange, schema *ResultSchema, q *directRun) (*pb.Partition, error) {
	if !r.snap.Meta.Compatibility.Open(compat.RepeatableTickets) || len(r.uncommitted) > 0 {
		return nil, nil
	}
	f := *r.plan.Fragments[x.Producer]
	f.Operators = slices.Clone(f.Operators)
	for i, op := range f.Operators {
		if scan, ok := op.(*planner.TabletScan); ok {
			if scan.Share != 0 { // Its rows depend on what its peers take.
				return nil, nil
			}
			past := *scan
			past.Table = asOf(scan.Table, r.at, r.uncommitted)
			f.Operators[i] = &past
		}
	}
	p := &pb.Partition{Start: r.newRequest("", nil, r.plan.MetadataVersion)}
	var err error
	p.Start.Fragments, p.Start.Exchanges, err = r.encodeAlone(&f, x, 0)
	if err != nil {
		return nil, err
	}
	p.Start.Exchanges[0].StreamSchema = schema.Info
	if q.settings.Timeout > 0 {
		p.DeadlineUnixMillis = walltime.Of(q.began).Add(q.settings.Timeout).UnixMilli()
	}
	if proto.Size(p) > min(maxPartitionBytes, maxPartitionsBytes/len(r.plan.Root().Operators)) {
		return nil, nil
	}
	return p, nil
}

// otherLocations returns the workers that can serve the partition of a fragment, apart from the one that has started it.
func (r *run) otherLocations(f *planner.Fragment) (locations []*flight.Location) {
	const fileWorkers = 3 // Any worker can read files.
	workers := r.snap.FileWorkers()
	workers = workers[:min(len(workers), fileWorkers)]
	if tablets := f.Tablets(); len(tablets) > 0 {
		workers = r.snap.ReplicaAddresses(tablets...)
	}
	for _, addr := range workers {
		if addr != r.placed.address[f.ID] {
			locations = append(locations, &flight.Location{Uri: directScheme + addr})
		}
	}
	return locations
}

// CancelPartitions makes all workers refuse the partitions of a statement, if t is the caller's ticket of one. It reports
// whether that is so.
func (c *Coordinator) CancelPartitions(ctx context.Context, t *flight.Ticket) (bool, error) {
	ticket, who := ParseDirectTicket(t), c.cluster.Signer.Caller(ctx)
	if len(ticket.GetPartition()) == 0 {
		return false, nil
	}
	if claims, err := c.cluster.Signer.Authority().VerifyTicket(ticket); err != nil || claims.User != who.User {
		return false, nil
	}
	return true, c.revoke(ctx, flightproto.StatementOf(ticket.GetQueryId()))
}

// revoke makes all workers refuse a statement that is known to be the caller's. A worker without its fragments cannot
// check that, and trusts only a superuser.
func (c *Coordinator) revoke(ctx context.Context, id string) error {
	who := c.cluster.Signer.Caller(ctx)
	who.Roles = []string{flightproto.RoleSuperuser}
	_, err := c.cancelOnWorkers(cluster.WithCaller(ctx, who), id)
	return err
}
