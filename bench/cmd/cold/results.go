package main

import "skein/bench/internal/figures"

const mib = 1 << 20

// results are the figures of one table.
type results struct {
	keyed   bool // The targets are for the keyless table.
	list    figures.List
	amounts []amount
	// replica is the bytes of one local replica, and heap those of a worker's heap with local and with cold rows.
	replica float64
	heap    [2]float64
}

// amount is a number of bytes that grows with the table, without and with cold_after.
type amount struct {
	name              string
	local, cold, goal float64
}

func (r *results) target(goal float64) float64 {
	if r.keyed {
		return 0
	}
	return goal
}

func (r *results) addAmount(a amount) {
	r.amounts = append(r.amounts, a)
	r.list.AddWithGoal(a.cold/a.local, r.target(a.goal), "%s, ratio", a.name)
	r.list.Add(a.local/mib, "  %s, MiB without cold_after", a.name)
	r.list.Add(a.cold/mib, "  %s, MiB with it", a.name)
}

// slopes compares the growth between two sizes, which leaves out fixed costs such as logs and preallocated files.
func slopes(small, large *results) (list figures.List) {
	for i, a := range large.amounts {
		b := small.amounts[i]
		list.AddWithGoal((a.cold-b.cold)/(a.local-b.local), a.goal, "%s, ratio of the growth", a.name)
	}
	if gb := (large.replica - small.replica) / 1e9; gb > 0 {
		list.Add((large.heap[0]-small.heap[0])/1e6/gb, "a worker's heap, MB for each GB of local rows")
		list.Add((large.heap[1]-small.heap[1])/1e6/gb, "a worker's heap, MB for each GB of cold rows")
	}
	return list
}
