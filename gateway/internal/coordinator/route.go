package coordinator

import (
	"errors"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/routing"
	"skein/internal/base/compat"
	"skein/internal/base/rules"
	"skein/planner"
	"skein/sqlstate"
)

// routes are the covers of a query as of one snapshot.
type routes struct {
	serial   uint64 // see layoutSerial
	query    routing.Query
	variants []*variant // one for each cover
}

// mayRoute reports whether the gateway chooses among replicas. A follower of release 0.5 would add a log entry for each read.
func mayRoute(switches rules.Switches, snap *cluster.Snapshot) bool {
	enabled := switches.On(rules.FewWorkers) && switches.On(rules.ShareScans) && switches.On(rules.WorkerFragments)
	return len(snap.Meta.Nodes) > 1 && enabled && snap.Meta.Compatibility.Open(compat.ReadPromises)
}

// onlyReads reports whether a job is no part of a write. The tablets of a write are busy, and it needs their leaders anyway.
func onlyReads(j *Job, to Sink) bool { return !j.ForChange && !j.LocksRow && to.CheckAt == 0 }

// routesOf returns what the balancer needs to know of a job, and the variant for each cover. The query has no Workers if it
// cannot be routed.
func (c *Coordinator) routesOf(set *Templates, j *Job, snap *cluster.Snapshot) (routing.Query, []*variant) {
	if !mayRoute(set.switches, snap) {
		return routing.Query{}, nil
	}
	r, serial := set.routes.Load(), c.layoutSerial(snap)
	current := r != nil && serial != 0 && r.serial == serial
	if current && !r.query.Varies {
		return r.query, r.variants
	}
	demand, err := planner.EstimateDemand(j.Root, j.Binder(), j.locator(snap), snap)
	if err != nil { // The usual plan reports it, unless the query never evaluates what has failed.
		return routing.Query{}, nil
	}
	if !current {
		r = c.newRoutes(demand, snap, serial, r)
		set.routes.Store(r)
	}
	q := r.query
	q.Demand = demand
	return q, r.variants
}

// IsShort reports whether a job is expected to read only a few rows.
func (c *Coordinator) IsShort(j *Job) bool {
	snap := c.cluster.Current()
	demand, err := planner.EstimateDemand(j.Root, j.Binder(), j.locator(snap), snap)
	return err == nil && len(demand.Tablets) > 0 && demand.Work <= routing.ShortWork()
}

// newRoutes finds the covers of a query. It keeps the templates of those that old has too. old may be nil.
func (c *Coordinator) newRoutes(demand planner.Demand, snap *cluster.Snapshot, serial uint64, old *routes) *routes {
	readers := make([][]catalog.NodeID, len(demand.Tablets))
	for i, id := range demand.Tablets {
		readers[i] = c.cluster.Workers().Readers(snap, id)
	}
	r := &routes{serial: serial, query: routing.Query{
		Demand: demand, Choices: routing.ChoicesOf(readers, demand.Scans > 1), Written: slices.ContainsFunc(demand.Tablets, snap.BeingWritten),
	}}
	for _, cover := range r.query.Covers {
		v := &variant{cover: cover}
		for i := 0; old != nil && i < len(old.variants); i++ {
			if slices.Equal(old.variants[i].cover, cover) {
				v = old.variants[i]
			}
		}
		r.variants = append(r.variants, v)
	}
	return r
}

// route chooses the variant for one execution. The caller ends the Route, which may be nil.
func (c *Coordinator) route(user string, set *Templates, j *Job, to Sink, snap *cluster.Snapshot) (*variant, *routing.Route) {
	switch {
	case !onlyReads(j, to) || to.direct != nil || to.unrouted:
		return &set.usual, nil
	case to.Analysis != nil:
		return c.quietVariant(set, j, snap), nil
	}
	q, variants := c.routesOf(set, j, snap)
	if len(q.Workers) == 0 {
		return &set.usual, nil
	}
	q.User, q.HasRivals = user, len(snap.Meta.Users) > 1
	route := c.balancer.Route(q, snap)
	if route.Cover < 0 {
		return &set.usual, route
	}
	return variants[route.Cover], route
}

// quietVariant returns the variant for a query's first execution in a quiet cluster, which is the one that EXPLAIN shows.
func (c *Coordinator) quietVariant(set *Templates, j *Job, snap *cluster.Snapshot) *variant {
	if q, variants := c.routesOf(set, j, snap); q.Short() {
		return variants[0]
	}
	return &set.usual
}

// routeLookup chooses the replica for a lookup that needs no leader. It returns a nil Route to leave the lookup with the leader.
func (c *Coordinator) routeLookup(user string, tablet catalog.TabletID, snap *cluster.Snapshot) (address string, _ *routing.Route) {
	if snap.BeingWritten(tablet) {
		return "", nil
	}
	readers := c.cluster.Workers().Readers(snap, tablet)
	if len(readers) < 2 {
		return "", nil
	}
	q := routing.Query{Demand: planner.Demand{Tablets: []catalog.TabletID{tablet}}, Choices: routing.ReplicasOf(readers), User: user}
	route := c.balancer.Route(q, snap)
	node, _ := snap.Meta.Node(readers[route.Cover])
	return node.FlightAddress, route
}

// coverError is the failure of a plan on a cover.
type coverError struct{ error }

func (e coverError) Unwrap() error { return e.error }

// outgrewCover reports whether a query has exceeded a limit for each worker, within which it may stay on more workers.
func outgrewCover(err error) bool {
	code := sqlstate.CodeOf(err)
	return errors.As(err, new(coverError)) && (code == sqlstate.OutOfMemory || code == sqlstate.DiskFull)
}
