package vitals

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"skein/catalog"
)

const (
	// gatewayLife is how long a worker remembers the last ping of a gateway.
	gatewayLife = 3 * time.Second
	// maxGateways bounds the gateways that a worker remembers, and maxListed those in one reply.
	maxGateways, maxListed = 1024, 16
	maxAddressBytes        = 256
)

// GatewayClock is what a gateway tells about its wall clock in a ping. Gateways do not talk to each other, so the workers
// pass it on.
type GatewayClock struct {
	Address string        `json:"address"`
	Offset  time.Duration `json:"offset,omitempty"` // from the cluster's time
	Wrong   bool          `json:"wrong,omitempty"`
}

// GatewayClocks sums up the gateways that have lately pinged a worker.
type GatewayClocks struct {
	Right int            `json:"right,omitempty"`
	Wrong []GatewayClock `json:"wrong,omitempty"` // by address
}

// Gateways collects the clocks of the gateways. The zero value is empty. It is safe for concurrent use.
type Gateways struct {
	mu   sync.Mutex
	last map[string]gatewayPing
}

type gatewayPing struct {
	GatewayClock
	at time.Time
}

// Exchange records a gateway's clock, and returns those of all gateways.
func (g *Gateways) Exchange(clock GatewayClock) (all GatewayClocks) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(g.last, func(_ string, p gatewayPing) bool { return now.Sub(p.at) > gatewayLife })
	if g.last == nil {
		g.last = map[string]gatewayPing{}
	}
	_, known := g.last[clock.Address]
	if hasRoom := known || len(g.last) < maxGateways; hasRoom && len(clock.Address) <= maxAddressBytes {
		g.last[clock.Address] = gatewayPing{clock, now}
	}
	for _, p := range g.last {
		if p.Wrong {
			all.Wrong = append(all.Wrong, p.GatewayClock)
		} else {
			all.Right++
		}
	}
	slices.SortFunc(all.Wrong, func(a, b GatewayClock) int { return cmp.Compare(a.Address, b.Address) })
	all.Wrong = all.Wrong[:min(len(all.Wrong), maxListed)]
	return all
}

// Clocks is what one gateway knows of the cluster's wall clocks. An offset is positive if the clock is ahead of the
// cluster's time.
type Clocks struct {
	Known    bool // The gateway has the cluster's time. Otherwise the other fields say nothing.
	Workers  map[catalog.NodeID]time.Duration
	Own      GatewayClock
	Gateways []GatewayClock // the others whose clocks are wrong
	Lead     time.Duration  // of timestamps over the time of day
}
