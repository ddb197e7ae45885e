package consensus

import (
	"context"
	"fmt"
	"time"

	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/advisory"
	"skein/internal/metastore/machine"
)

// advisoryLocks serves the gateways' requests for advisory locks.
type advisoryLocks struct{ meta *Meta }

func (a advisoryLocks) read(f func(*advisory.Table)) error {
	return inspect(a.meta.sm, func(s *machine.State) error {
		f(s.Advisory)
		return nil
	})
}

// apply replicates a command, and then calls result.
func (a advisoryLocks) apply(ctx context.Context, r metastore.Request, result func(*advisory.Table)) error {
	if err := checkGate(ctx, compat.AdvisoryLocks, a.meta.Local(), a.meta.Snapshot); err != nil {
		return err
	}
	if _, err := a.meta.command(ctx, r); err != nil {
		return err
	}
	return a.read(result)
}

func (a advisoryLocks) open(ctx context.Context, r advisory.Open) (lease string, err error) {
	err = a.apply(ctx, r, func(t *advisory.Table) { lease = t.LeaseOf(&r) })
	return lease, err
}

func (a advisoryLocks) update(ctx context.Context, r advisory.Update) (outcome advisory.Outcome, err error) {
	err = a.apply(ctx, r, func(t *advisory.Table) { outcome = t.Outcome(&r) })
	outcome.Version = a.meta.Local().Version
	return outcome, err
}

func (a advisoryLocks) list(ctx context.Context, r advisory.List) (claims []*advisory.Claim, err error) {
	if _, err = a.meta.Snapshot(ctx); err == nil {
		err = a.read(func(t *advisory.Table) { claims = t.List(r) })
	}
	return claims, err
}

func (a advisoryLocks) await(ctx context.Context, r advisory.Await) (grants advisory.Grants, err error) {
	timer := time.NewTimer(advisory.AwaitTimeout)
	defer timer.Stop()
	for {
		granted := a.meta.sm.granted.Next()
		if err := a.read(func(t *advisory.Table) { grants = t.Grants(r) }); err != nil || grants.Count > r.After {
			grants.Version = a.meta.Local().Version
			return grants, err
		}
		select {
		case <-granted:
		case <-timer.C:
			_, err := a.meta.Snapshot(ctx) // A replica that is cut off must not keep answering that nothing has happened.
			return grants, err
		case <-ctx.Done():
			return grants, context.Cause(ctx)
		}
	}
}

// expire ends the leases that this node, as the leader, has seen without an update for advisory.LeaseLife. seen is its
// result from the last call. The wait begins after the gateway has sent its last update, so it ends after the gateway
// has given up the lease, whatever the offset between their clocks.
func (a advisoryLocks) expire(ctx context.Context, seen map[advisory.Expire]time.Time) (map[advisory.Expire]time.Time, error) {
	var leases []advisory.Expire
	if !a.meta.IsLeader() {
		return nil, nil
	}
	if err := a.read(func(t *advisory.Table) { leases = t.Leases() }); err != nil {
		return nil, err
	}
	next := make(map[advisory.Expire]time.Time, len(leases))
	for _, l := range leases {
		since, known := seen[l]
		if !known {
			since = time.Now()
		}
		next[l] = since
		if time.Since(since) >= advisory.LeaseLife {
			if _, err := a.meta.command(ctx, l); err != nil {
				return seen, fmt.Errorf("expiring lease %s: %w", l.Lease, err)
			}
		}
	}
	return next, nil
}

// expireAdvisoryLeases frees the locks of lost gateways until ctx ends.
func expireAdvisoryLeases(ctx context.Context, n *Node) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	var seen map[advisory.Expire]time.Time
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		var err error
		if seen, err = (advisoryLocks{n.meta}).expire(ctx, seen); err != nil && ctx.Err() == nil {
			n.log.Warn("freeing the advisory locks of a lost gateway failed", "error", err)
		}
	}
}
