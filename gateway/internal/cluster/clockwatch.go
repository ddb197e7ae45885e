package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"skein/internal/base/clocksync"
	"skein/internal/base/compat"
	"skein/internal/proto/vitals"
)

const (
	// hurryTime is how long after its start a gateway without the cluster's time pings more often.
	hurryTime = 10 * time.Second
	// clockPatience bounds the wait of a lease's renewal for the workers' clocks.
	clockPatience = 500 * time.Millisecond
)

// gatewayClocks has what is known of the wall clocks of this gateway and of the others.
type gatewayClocks struct {
	mu    sync.Mutex
	own   vitals.GatewayClock
	all   vitals.GatewayClocks // from the last ping
	noted time.Time
}

func (g *gatewayClocks) note(all vitals.GatewayClocks) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.all, g.noted = all, time.Now()
}

// read returns this gateway's clock, and the recent ones of the others.
func (g *gatewayClocks) read() (own vitals.GatewayClock, others vitals.GatewayClocks) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.noted) > clocksync.Validity {
		return g.own, others
	}
	others = vitals.GatewayClocks{Right: g.all.Right, Wrong: slices.Clone(g.all.Wrong)}
	if at := slices.IndexFunc(others.Wrong, func(c vitals.GatewayClock) bool { return c.Address == g.own.Address }); at >= 0 {
		others.Wrong = slices.Delete(others.Wrong, at, at+1)
	} else {
		others.Right = max(others.Right-1, 0)
	}
	return g.own, others
}

// pingPause returns the interval of the pings of a monitor that has started at a time.
func (m *Monitor) pingPause(began time.Time) time.Duration {
	if !m.clock.known() && time.Since(began) < hurryTime {
		return 2 * vitals.FirstPingsEvery
	}
	return pingEvery
}

// pingRequest returns the body of a ping, which has this gateway's clock once all workers accept that.
func (m *Monitor) pingRequest() []byte {
	own, _ := m.clocks.read()
	if own.Address == "" || !m.snapshots.current().Meta.Compatibility.Open(compat.ClockReports) {
		return []byte(vitals.PingRequest)
	}
	body, _ := json.Marshal(vitals.GatewayPing{Stale: true, Gateway: &own}) // Strings and numbers always encode.
	return body
}

// askSeedsForTime takes the time of day from a seed. In a cluster with a secret, a gateway whose clock is behind could
// not read the metadata otherwise, because its envelopes would have expired.
func (m *Monitor) askSeedsForTime(ctx context.Context) {
	if !m.signer.authority.Closed() || len(m.snapshots.current().Meta.Nodes) > 0 {
		return
	}
	for _, addr := range m.seeds {
		if reply, err := m.sendPing(ctx, addr); err == nil && reply.Clock != nil && reply.Clock.Course != nil {
			m.clock.seedOffset.Store(int64(reply.Clock.Wall().Sub(m.clock.machine())))
			return
		}
	}
}

// readClocks pings the workers that answer, until the bounds on their clocks last for a duration. The periodic pings
// fall short of that only after a pause of this process, a jump of the cluster's time, or the loss of most workers.
func (c *Client) readClocks(ctx context.Context, validFor time.Duration) {
	m, nodes := c.Monitor, c.Current().Meta.InUse()
	answered, waiting := make(chan struct{}, len(nodes)), 0
	for _, n := range nodes {
		if m.silence(n.FlightAddress) == 0 {
			waiting++
			m.tasks.Go(func() {
				m.ping(ctx, n)
				answered <- struct{}{}
			})
		}
	}
	timeout := time.NewTimer(clockPatience)
	defer timeout.Stop()
	for ; waiting > 0 && !c.Clock.workers.ValidFor(validFor); waiting-- {
		select {
		case <-answered:
		case <-timeout.C:
			return
		}
	}
}

// noteOwnClock compares the wall clock of the gateway's machine with the cluster's time.
func (m *Monitor) noteOwnClock() {
	wall, known := m.clock.Agreed()
	if !known {
		return
	}
	offset := m.clock.machine().Sub(wall)
	m.clocks.mu.Lock()
	defer m.clocks.mu.Unlock()
	wasWrong := m.clocks.own.Wrong
	wrong := clocksync.IsWrong(offset, wasWrong)
	m.clocks.own = vitals.GatewayClock{Address: m.address, Offset: offset, Wrong: wrong}
	switch {
	case wrong && !wasWrong:
		m.log.Warn("the clock of this machine disagrees with the workers, whose time this gateway uses", "offset", offset.Round(time.Millisecond))
	case wasWrong && !wrong:
		m.log.Info("the clock of this machine no longer disagrees with the workers")
	}
}

// Withdrawal says why new clients should use another gateway, or returns nil. A gateway with a wrong clock still gives
// right results, so it withdraws only in favour of another.
func (m *Monitor) Withdrawal() error {
	if own, others := m.clocks.read(); own.Wrong && others.Right > 0 {
		return fmt.Errorf("this gateway has withdrawn, because its clock is off by %v; it returns by itself when the clock is corrected",
			own.Offset.Round(time.Millisecond))
	}
	return nil
}

// Clocks returns the state of all clocks that the gateway knows of.
func (m *Monitor) Clocks() vitals.Clocks {
	own, others := m.clocks.read()
	all := vitals.Clocks{Known: m.clock.known(), Own: own, Gateways: others.Wrong, Lead: m.clock.Lead()}
	if !m.clock.alone {
		all.Workers = m.clock.workers.Offsets()
	}
	return all
}
