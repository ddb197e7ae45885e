package activity

import "time"

// maxSampleGap is the longest time between two samples that still counts as observed.
const maxSampleGap = 3 * Step

// Sample is one report of a process.
type Sample struct {
	// CoreTime is its CPU time since its start, divided by its cores.
	CoreTime time.Duration
	// Cores and Memory are 0 if they are unknown.
	Cores               int
	Memory, QueryMemory int64
}

// Usage describes a process during one Step.
type Usage struct {
	Start time.Time
	// Utilization is the share of its cores that it has used.
	Utilization float64
	Cores       int
	// Memory and QueryMemory are the greatest that were sampled.
	Memory, QueryMemory int64
}

// Resources keeps the CPU and memory use of one process in intervals of the last hour. It is not safe for concurrent use.
type Resources struct {
	origin    time.Time // see Recorder
	last      Sample
	lastAt    time.Time
	intervals [kept + 1]observation // by number modulo their count, which includes the open one
}

// observation sums the samples of one interval.
type observation struct {
	number         int64
	observed, busy time.Duration
	greatest       Sample
}

// NewResources returns a Resources that begins with a sample.
func NewResources(at time.Time, first Sample) *Resources {
	return &Resources{origin: startOfStep(at), last: first, lastAt: at}
}

// Add spreads the CPU time since the last sample evenly over the intervals between the two. A restart of the process, or a long
// silence, leaves a gap.
func (r *Resources) Add(at time.Time, s Sample) {
	from, to := r.lastAt.Sub(r.origin), at.Sub(r.origin)
	busy := s.CoreTime - r.last.CoreTime
	r.last, r.lastAt = s, at
	if busy < 0 || to-from > maxSampleGap {
		return
	}
	for begin := from; begin < to; {
		number := int64(begin / Step)
		end := min(to, time.Duration(number+1)*Step)
		o := &r.intervals[number%int64(len(r.intervals))]
		if o.number != number {
			*o = observation{number: number}
		}
		o.observed += end - begin
		o.busy += time.Duration(float64(busy) * float64(end-begin) / float64(to-from))
		o.greatest.Cores = s.Cores
		o.greatest.Memory = max(o.greatest.Memory, s.Memory)
		o.greatest.QueryMemory = max(o.greatest.QueryMemory, s.QueryMemory)
		begin = end
	}
}

// Intervals lists the observed intervals that have ended, the oldest first.
func (r *Resources) Intervals(now time.Time) (list []Usage) {
	open := int64(now.Sub(r.origin) / Step)
	for number := max(open-kept, 0); number < open; number++ {
		o := &r.intervals[number%int64(len(r.intervals))]
		if o.number != number || o.observed == 0 {
			continue
		}
		list = append(list, Usage{
			Start:       r.origin.Add(time.Duration(number) * Step).Round(Step),
			Utilization: min(float64(o.busy)/float64(o.observed), 1),
			Cores:       o.greatest.Cores,
			Memory:      o.greatest.Memory,
			QueryMemory: o.greatest.QueryMemory,
		})
	}
	return list
}
