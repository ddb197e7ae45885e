package cluster

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/internal/proto/consistency"
)

const (
	concurrentComparisons = 4
	// comparisonPasses bounds how often CheckConsistency follows splits and merges.
	comparisonPasses = 3
)

// CheckConsistency scrubs and compares the replicas of the groups that list returns, and then reads the workers' findings.
// It returns the outcomes by group, and the snapshot whose groups they cover. A group that no worker can compare is Incomplete.
func CheckConsistency(
	ctx context.Context, c *Client, list func(*Snapshot) []catalog.TabletID,
) (snap *Snapshot, outcomes map[catalog.TabletID]consistency.Reply, err error) {
	outcomes = map[catalog.TabletID]consistency.Reply{}
	for range comparisonPasses {
		if snap, err = c.Fresh(ctx); err != nil {
			return nil, nil, err
		}
		groups := slices.DeleteFunc(list(snap), func(id catalog.TabletID) bool { return outcomes[id].Status != "" })
		replies := make([]consistency.Reply, len(groups))
		running, comparing := errgroup.WithContext(ctx)
		running.SetLimit(concurrentComparisons)
		for i := 0; i < len(groups) && comparing.Err() == nil; i++ {
			running.Go(func() (err error) {
				replies[i], err = coordinateCheck(comparing, c, consistency.Request{Step: consistency.Compare, Group: groups[i]})
				return err
			})
		}
		if err := running.Wait(); err != nil {
			return nil, nil, err
		}
		if ctx.Err() != nil {
			return nil, nil, retry.Cause(ctx, ctx.Err())
		}
		for i, id := range groups {
			outcomes[id] = replies[i]
		}
	}
	if err := addPartialCommits(ctx, c, outcomes); err != nil {
		return nil, nil, err
	}
	return snap, outcomes, c.Monitor.statuses.ask(ctx)
}

// coordinateCheck asks the workers of a group's replicas in turn, until one has coordinated a comparison.
func coordinateCheck(ctx context.Context, c *Client, request consistency.Request) (_ consistency.Reply, err error) {
	snap, id := c.Current(), request.Group
	addresses := snap.ReplicasLeaderFirst(id)
	if id == catalog.MetaGroupID {
		for _, n := range snap.Meta.InUse() {
			addresses = append(addresses, n.FlightAddress)
		}
	}
	request.MetadataVersion = snap.Version()
	failure := consistency.Reply{Status: consistency.Incomplete, Detail: "no worker with a replica answers"}
	for _, address := range c.workers.withoutWithdrawn(snap, addresses) {
		if snap.hung(address) {
			continue
		}
		request.Authorization, err = c.Signer.Sign(ctx, flightproto.SubjectConsistency)
		if err != nil {
			return failure, err
		}
		reply, err := compareAt(ctx, c, address, request)
		if err == nil {
			return reply, nil
		}
		failure.Detail = err.Error()
	}
	return failure, nil
}

func compareAt(ctx context.Context, c *Client, address string, request consistency.Request) (reply consistency.Reply, err error) {
	conn, err := c.workers.Conn(address)
	if err != nil {
		return reply, err
	}
	ctx, abandon := context.WithCancelCause(ctx)
	defer abandon(nil)
	defer c.Monitor.HoldLease([]string{address}, abandon)()
	if reply, err = conn.Consistency(ctx, request); err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return reply, err
}
