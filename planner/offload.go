package planner

import (
	"skein/catalog"
	"skein/internal/base/rules"
)

// large reports whether a stage has too many rows or bytes for the coordinator to
// sort.
func (p *distributor) large(s *stage) bool {
	return !s.fewGroups && (s.est.Rows > p.options.GatheredRows || s.est.Bytes > p.options.BroadcastThreshold)
}

// offload moves a large stage from the coordinator to a worker that feeds it. A stage
// that reads no tablet, or that only the coordinator can run, stays.
func (p *distributor) offload(s *stage) *stage {
	if b := s.coordinator(); b != nil && p.on(rules.Offload) && p.large(s) && p.movable(b) {
		if tablet, ok := p.feeder(b); ok {
			p.move(s, tablet)
		}
	}
	return s
}

// feeder is the tablet of a worker fragment that sends rows to b.
func (p *distributor) feeder(b *building) (catalog.TabletID, bool) {
	for _, e := range p.edges {
		if e.consumer != b {
			continue
		}
		if !e.producer.onCoordinator() {
			return e.producer.Assignment.Tablet, true
		}
		if tablet, ok := p.feeder(e.producer); ok {
			return tablet, true
		}
	}
	return 0, false
}
