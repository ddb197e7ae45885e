package consume

// search finds the records of a batch that the server refuses, by offering it consecutive ranges. The range halves after
// a refusal, and doubles after a success beyond the refused range. One bad record among n thus costs about 2 log n tries,
// and a batch of bad records one try each.
type search struct {
	total int
	// end bounds the ranges of the present transaction.
	end int
	// done counts the records that are applied or rejected.
	done int
	// size is the length of the next range.
	size int
	// suspect is the end of the last refused range, until its bad record is found.
	suspect int
	// held says that the next record must wait for other partitions, which ends the search.
	held bool
}

func newSearch(total int) *search { return &search{total: total, end: total, size: total} }

func (s *search) finished() bool { return s.done == s.total }

// next returns the range to try.
func (s *search) next() (from, to int) { return s.done, min(s.done+s.size, s.end) }

func (s *search) accepted() {
	_, s.done = s.next()
	if s.done < s.suspect {
		s.size = max((s.suspect-s.done)/2, 1)
	} else {
		s.size *= 2
	}
}

// refused reports whether the range was a single record, which then counts as done.
func (s *search) refused() (found bool) {
	from, to := s.next()
	s.suspect, s.size = to, max((to-from)/2, 1)
	if found = to-from == 1; found {
		s.done++
	}
	return found
}
