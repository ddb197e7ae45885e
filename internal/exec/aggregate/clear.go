package aggregate

// Clear drops all groups of an accumulator. Unlike Free, it may keep their memory for the next ones.
func Clear(state Accumulator) {
	if s, ok := unwrap(state).(interface{ clear() }); ok {
		s.clear()
	} else {
		state.Free()
	}
}

func (s *countState) clear()        { s.counts = s.counts[:0] }
func (s *exactSumState) clear()     { s.sums, s.carries = s.sums[:0], s.carries[:0] }
func (s *floatSumState) clear()     { s.sums = s.sums[:0] }
func (s *extremeState[T]) clear()   { s.vals, s.seen, s.filled = s.vals[:0], s.seen[:0], 0 }
func (s *extremeByState[T]) clear() { s.vals, s.seen = s.vals[:0], s.seen[:0] }
func (s *fixedState[S]) clear()     { s.groups = s.groups[:0] }
