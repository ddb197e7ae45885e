package main

import (
	"fmt"
	"slices"
	"time"
)

// cost is that of one operation. cpu counts all of Skein's processes, and is 0 for PostgreSQL.
type cost struct{ elapsed, cpu time.Duration }

// timed returns the cost of each of the operations that work performs.
func (s *server) timed(operations int, work func() error) (cost, error) {
	cpu, began := s.processorTime(), time.Now()
	err := work()
	return cost{time.Since(began) / time.Duration(operations), (s.processorTime() - cpu) / time.Duration(operations)}, err
}

// compare lets the large catalog and another server take turns. It prints the median elapsed times, and the mean CPU
// times, which are counted in coarse ticks.
func (r *run) compare(what string, base *server, target float64, turns int, turn func(*server) (cost, error)) error {
	servers := [2]*server{r.large, base}
	var elapsed [2][]time.Duration
	var costs [2]cost
	for round := range turns {
		for i := range servers {
			at := (round + i) % 2 // Drift then favors neither.
			c, err := turn(servers[at])
			if err != nil {
				return err
			}
			elapsed[at] = append(elapsed[at], c.elapsed)
			costs[at].cpu += c.cpu / time.Duration(turns)
		}
	}
	for i := range costs {
		slices.Sort(elapsed[i])
		costs[i].elapsed = elapsed[i][turns/2]
	}
	report(what, base.name, target, costs[0], costs[1])
	return nil
}

func report(what, against string, target float64, c, base cost) {
	line := func(what string, d, base time.Duration) {
		ratio := float64(d) / float64(base)
		fmt.Printf("%-34s %9.2f ms  %-16s %9.2f ms  ratio %5.2f  target %.1f %s\n",
			what, 1000*d.Seconds(), against, 1000*base.Seconds(), ratio, target, verdict(ratio <= target))
	}
	if line(what, c.elapsed, base.elapsed); base.cpu > 0 {
		line(what+", CPU", c.cpu, base.cpu)
	}
}

func verdict(met bool) string {
	if met {
		return "met"
	}
	return "MISSED"
}
