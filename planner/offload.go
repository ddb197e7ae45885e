package planner

import (
	"skein/internal/base/rules"
	"skein/planner/internal/physical"
)

// large reports whether a stage has too many rows or bytes for the coordinator to
// sort.
func (p *distributor) large(s *stage) bool {
	return !s.fewGroups && (s.est.Rows > p.options.GatheredRows || s.est.SentBytes() > p.options.BroadcastThreshold)
}

// offload moves a large stage from the coordinator to a worker that feeds it. A stage
// that reads no tablet, or that only the coordinator can run, stays.
func (p *distributor) offload(s *stage) *stage {
	if b := s.coordinator(); b != nil && p.on(rules.Offload) && p.large(s) && p.movable(b) {
		if at, ok := p.feeder(b); ok {
			p.move(s, at)
		}
	}
	return s
}

// feeder is the place of a worker fragment that sends rows to b.
func (p *distributor) feeder(b *building) (physical.Assignment, bool) {
	for _, e := range b.incoming {
		if !e.producer.onCoordinator() {
			return e.producer.Assignment, true
		}
		if at, ok := p.feeder(e.producer); ok {
			return at, true
		}
	}
	return physical.Coordinator, false
}
