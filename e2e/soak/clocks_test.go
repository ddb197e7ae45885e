//go:build linux

package soak

import (
	"context"
	"fmt"
	"math"
	"time"
)

// clockErrors are the distances by which a fault sets a clock wrong. S3 refuses the signatures of the two larger ones.
var clockErrors = []time.Duration{15 * time.Second, time.Hour, 365 * 24 * time.Hour}

// skewWorker returns when the worker has withdrawn for its clock, and is back.
func (s *soak) skewWorker(witnesses ...*workload) string {
	c := s.cluster
	i := s.random.IntN(len(c.workers))
	observer, node := c.gateways[steadyGateway].process, fmt.Sprint(i+1)
	withdrawn := `skein_cluster_withdrawn{node="` + node + `"}`
	return s.skew(c.workers[i], witnesses, func(offset time.Duration) {
		c.awaitOffset(observer, node, offset)
		c.awaitMetric(observer, withdrawn, func(value float64) bool { return (value == 1) == (offset != 0) })
	})
}

// skewGateway takes its witnesses from the gateway itself, because that must go on serving its clients.
func (s *soak) skewGateway() string {
	c := s.cluster
	i := s.random.IntN(len(c.gateways))
	p := c.gateways[i].process
	return s.skew(p, s.bank.tellers[i:i+1], func(offset time.Duration) {
		c.awaitOffset(p, "gateway", offset)
		c.eventually("the readiness of "+p.name, func(ctx context.Context) error {
			_, err := get(ctx, p.http, "/readyz")
			if isReady := err == nil; isReady != (offset == 0) {
				return fmt.Errorf("with its clock off by %s, /readyz returns the error %v", offset, err)
			}
			return nil
		})
	})
}

// skew sets the clock of a running process ahead and behind, in either order, and then corrects it.
// After each step, it waits until the cluster has noticed. The witnesses must go on while the clock is wrong.
func (s *soak) skew(p *process, witnesses []*workload, awaitNoticed func(offset time.Duration)) string {
	first := clockErrors[s.random.IntN(len(clockErrors))]
	if s.random.IntN(2) == 0 {
		first = -first
	}
	for _, offset := range []time.Duration{first, -first} {
		p.clock.Set(offset)
		advanced := advance(2, witnesses...)
		awaitNoticed(offset)
		s.monitor.await(advanced)
	}
	p.clock.Set(0)
	awaitNoticed(0)
	return fmt.Sprintf("%s by %s and %s", p.name, first, -first)
}

// awaitOffset waits until a gateway has measured how far a node's clock is ahead.
func (c *cluster) awaitOffset(observer *process, node string, offset time.Duration) {
	c.t.Helper()
	c.awaitMetric(observer, `skein_cluster_clock_offset_seconds{node="`+node+`"}`, func(seconds float64) bool {
		return math.Abs(seconds-offset.Seconds()) < clockMargin.Seconds()
	})
}
