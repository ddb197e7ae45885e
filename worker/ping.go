package worker

import (
	"context"
	"fmt"
	"sync"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/cadence"
	"skein/internal/base/clocksync"
	"skein/internal/metastore"
	"skein/internal/proto/vitals"
)

const (
	pingTimeout = 2 * time.Second
	// gatewayLag is how much later than a worker a gateway may learn of a withdrawal. The queries that it places meanwhile
	// must be interrupted too.
	gatewayLag = 1500 * time.Millisecond
	// hurryTime is how long after its start a worker without the cluster's time pings more often.
	hurryTime = 10 * time.Second
)

// pinger fetches the vitals and the clocks of the other workers. It uses the connections of exchanges, and so also tests those.
type pinger struct {
	serviceEnv
	vitals *consensus.Vitals
	began  time.Time
}

// run keeps a goroutine for each other worker, until the server closes.
func (p *pinger) run() {
	var watched sync.Map // of catalog.NodeID
	for p.pause(false) {
		if !p.vitals.Started() {
			continue
		}
		for _, n := range p.node.Metadata().InUse() {
			if _, known := watched.LoadOrStore(n.ID, true); !known && n.ID != p.node.ID() {
				p.tasks.Go(func() {
					defer watched.Delete(n.ID)
					p.watch(n.ID)
				})
			}
		}
	}
}

// pause waits for the next ping. It is short if a worker's clock waits for the others. It returns false if the server closes.
func (p *pinger) pause(hurry bool) bool {
	if clock := clocksync.Of(p.node.Clock()); hurry || clock != nil && !clock.IsSet() && time.Since(p.began) < hurryTime {
		return cadence.Sleep(p.ctx, vitals.FirstPingsEvery)
	}
	return cadence.Sleep(p.ctx, vitals.PingEvery)
}

// watch pings a worker for as long as it is in use, and interrupts the calls to it when it withdraws.
func (p *pinger) watch(id catalog.NodeID) {
	// The first round trip includes the set-up of the connection, and so says little about the worker's clock.
	for stalled, first, more := false, true, true; more; more, first = p.pause(first), false {
		n, ok := p.node.Metadata().Node(id)
		if !ok || n.Lost || n.State == metastore.NodeRemoved || n.FlightAddress == "" {
			return
		}
		conn, err := p.pool.Conn(n.FlightAddress)
		if err != nil {
			return
		}
		r, err := p.ping(id, conn)
		if err != nil {
			continue // The detector notices the silence.
		}
		switch {
		case r.Stalls() && !stalled:
			conn.Interrupt(flightproto.Interruption{At: time.Now().Add(gatewayLag), Results: r.SlowDisk && r.Redundant})
		case stalled && !r.Stalls():
			conn.Interrupt(flightproto.Interruption{})
		}
		stalled = r.Stalls()
		p.vitals.Answered(id, r)
	}
}

// ping returns the vitals of a worker, and records its clock.
func (p *pinger) ping(id catalog.NodeID, conn *flightproto.Conn) (_ vitals.Report, err error) {
	var envelope []byte
	if authority := p.auth.authority; authority != nil {
		if envelope, err = authority.SignMeta(fmt.Sprint("node ", p.node.ID())); err != nil {
			return vitals.Report{}, err
		}
	}
	ctx, cancel := context.WithTimeout(p.ctx, pingTimeout)
	defer cancel()
	clock, sent := clocksync.Of(p.node.Clock()), time.Now()
	response, err := conn.Ping(ctx, p.node.Metadata().Compatibility, metastore.CallVersion, []byte(vitals.PingRequest), envelope)
	if err != nil {
		return vitals.Report{}, err
	}
	received := time.Now()
	reply, err := vitals.Decode(response.GetBody(), response.GetWallMicros())
	if err != nil {
		return vitals.Report{}, err
	}
	if other := reply.Vitals.Node; other != 0 && other != id {
		return vitals.Report{}, fmt.Errorf("node %d answers at the address of node %d", other, id)
	}
	if clock != nil && reply.Clock != nil {
		if !reply.Clock.FollowsMachine() {
			clocksync.CatchUp(p.node.Clock(), response.GetClock())
		}
		clock.Record(id, *reply.Clock, sent, received)
	}
	return reply.Vitals, nil
}

// isPing reports whether the body of a skein.meta only reads the version and the vitals.
func isPing(body []byte) bool {
	var request pb.MetaRequest
	return flightproto.Decode(body, &request, maxUnverifiedBytes) == nil && request.GetCommand() == metastore.CallVersion
}
