package planner

import "skein/internal/base/rules"

// large reports whether a stage has too many rows or bytes for the coordinator to
// sort.
func (p *distributor) large(s *stage) bool {
	return !s.fewGroups && (s.est.Rows > p.options.GatheredRows || s.est.SentBytes() > p.options.BroadcastThreshold)
}

// offload moves a large stage from the coordinator to a worker that feeds it. A stage
// that reads no tablet, or that only the coordinator can run, stays.
func (p *distributor) offload(s *stage) *stage {
	if b := s.coordinator(); b != nil && p.on(rules.Offload) && p.large(s) && b.movable() {
		if at, ok := b.workerInput(); ok {
			s.move(at)
		}
	}
	return s
}
