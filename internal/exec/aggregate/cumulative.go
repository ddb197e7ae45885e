package aggregate

// This file makes the accumulators of count, sum, avg, min, max, the reductions and the statistics Cumulative.

func (s *countState) KeepLast() { s.counts = keepLast(s.counts) }

func (s *countState) Accumulate(starts []bool) error {
	for i := 1; i < len(starts); i++ {
		if !starts[i] {
			s.counts[i] += s.counts[i-1]
		}
	}
	return nil
}

func (s *floatSumState) KeepLast() { s.sums = keepLast(s.sums) }

func (s *floatSumState) Accumulate(starts []bool) error {
	sums := s.sums[:len(starts)]
	for i := 1; i < len(starts); i++ {
		if !starts[i] {
			sums[i] = sums[i-1].plus(sums[i])
		}
	}
	return nil
}

func (s *exactSumState) KeepLast() { s.sums, s.carries = keepLast(s.sums), keepLast(s.carries) }

func (s *exactSumState) Accumulate(starts []bool) error {
	sums := s.sums[:len(starts)]
	for i := 1; i < len(starts); i++ {
		if starts[i] {
			continue
		}
		before, sum := &sums[i-1], &sums[i]
		carry := sum.addWide(before.hi, before.lo)
		sum.n += before.n - 1
		if s.wide {
			s.carries[i] += s.carries[i-1] + carry
		} else if carry != 0 {
			return decimalSumOverflow()
		}
	}
	return nil
}

func (s *extremeState[T]) KeepLast() {
	s.vals, s.seen, s.filled = keepLast(s.vals), keepLast(s.seen), 0
}

func (s *extremeState[T]) Accumulate(starts []bool) error {
	for i := 1; i < len(starts); i++ {
		if !starts[i] && s.seen[i-1] && (!s.seen[i] || (s.vals[i-1] > s.vals[i]) == s.largest) {
			s.vals[i], s.seen[i] = s.vals[i-1], true
		}
	}
	return nil
}

func (s *extremeByState[T]) KeepLast() { s.vals, s.seen = keepLast(s.vals), keepLast(s.seen) }

// Accumulate keeps the earlier of two equal values, as Update does.
func (s *extremeByState[T]) Accumulate(starts []bool) error {
	sign := 1
	if s.largest {
		sign = -1
	}
	for i := 1; i < len(starts); i++ {
		if !starts[i] && s.seen[i-1] && (!s.seen[i] || s.compare(s.vals[i-1], s.vals[i])*sign <= 0) {
			s.vals[i], s.seen[i] = s.vals[i-1], true
		}
	}
	return nil
}

func (s *fixedState[S]) KeepLast() { s.groups = keepLast(s.groups) }

func (s *fixedState[S]) Accumulate(starts []bool) error {
	for i := 1; i < len(starts); i++ {
		if !starts[i] {
			s.other[0], s.groups[i] = s.groups[i], s.groups[i-1]
			s.merge(&s.groups[i], &s.other[0])
		}
	}
	return nil
}
