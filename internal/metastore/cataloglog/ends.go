package cataloglog

import "slices"

// maxEnds bounds head.Ends. It covers several minutes of polls.
const maxEnds = 256

func (l *Log) noteEnd(moment int64) {
	if at, found := slices.BinarySearch(l.head.Ends, moment); !found {
		ends := slices.Insert(slices.Clone(l.head.Ends), at, moment)
		l.head.Ends = ends[max(0, len(ends)-maxEnds):]
	}
}

// neverServed reports whether certainly no reply has ended at a moment. It must then come from a history that a reset of
// the disks has undone. Chain.Served cannot show that once a second follower of the chain has polled past it.
func (l *Log) neverServed(moment int64) bool {
	if at, found := slices.BinarySearch(l.head.Ends, moment); found || at == 0 || moment <= l.head.Floor {
		return false
	}
	return countUpTo(l.entries, moment) == countUpTo(l.entries, moment-1) // A long reply ends at an entry.
}
