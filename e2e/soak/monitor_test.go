//go:build linux

package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// monitor watches the run while the test's goroutine waits. It ends the test at a failure or a stall, and samples the processes.
type monitor struct {
	cluster     *cluster
	load        *load
	bucket      *process // stands for the bucket in the series
	subjects    []*process
	began       time.Time
	sampleEvery time.Duration
	sampled     time.Time
	logged      int // the last minute in the log
	series      map[*process]map[*resource][]float64
	csv         strings.Builder
}

func newMonitor(c *cluster, l *load, duration time.Duration) *monitor {
	m := &monitor{cluster: c, load: l, began: time.Now(), sampleEvery: min(duration/60, time.Minute), series: map[*process]map[*resource][]float64{}}
	m.bucket = &process{name: "bucket"}
	m.subjects = append(slices.Clone(c.processes), m.bucket)
	for _, p := range m.subjects {
		m.series[p] = map[*resource][]float64{}
	}
	m.csv.WriteString("second,process,resource,value\n")
	return m
}

func (m *monitor) elapsed() time.Duration { return time.Since(m.began) }

// await waits for a condition on the workloads' progress. A stalled workload ends the wait, and the test.
func (m *monitor) await(done func() bool) {
	pace := time.NewTicker(100 * time.Millisecond)
	defer pace.Stop()
	for ; !done(); <-pace.C {
		if m.cluster.t.Failed() {
			m.cluster.t.Fatalf("the run ends after %s\n%s", m.elapsed().Round(time.Second), m.load.summary())
		}
		m.load.expectProgress()
		if minute := int(m.elapsed().Minutes()); minute > m.logged {
			m.logged = minute
			m.cluster.t.Logf("minute %d, %s", minute, m.load.summary())
		}
	}
}

// sampleUntil is await for the times at which all processes must be running.
func (m *monitor) sampleUntil(done func() bool) {
	m.await(func() bool {
		m.cluster.expectRunning()
		if time.Since(m.sampled) >= m.sampleEvery {
			m.sample()
		}
		return done()
	})
}

func (m *monitor) sample() {
	c := m.cluster
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	m.sampled = time.Now()
	for _, p := range c.processes {
		s, pages, err := takeSample(ctx, p)
		if err != nil {
			c.t.Fatalf("sampling %s: %v", p.name, err)
		}
		m.record(p, s)
		for extension, page := range pages {
			c.save(fmt.Sprintf("%s-minute-%d.%s", p.name, m.logged, extension), page)
		}
	}
	m.record(m.bucket, c.bucket.sample())
	c.save("samples.csv", []byte(m.csv.String()))
}

func (m *monitor) record(p *process, s sample) {
	for r, value := range s {
		m.series[p][r] = append(m.series[p][r], value)
		fmt.Fprintf(&m.csv, "%.0f,%s,%s,%.1f\n", m.elapsed().Seconds(), p.name, r.name, value)
	}
}

// checkLevels logs the levels of all processes, and fails the test for those that still grow.
func (m *monitor) checkLevels(longRun bool) {
	t := m.cluster.t
	table := fmt.Sprintf("the lower quartiles of the %d parts of the run; those in parentheses are not checked\n", parts)
	for _, r := range resources {
		table += r.name + "\n"
		for _, p := range m.subjects {
			series := m.series[p][r]
			if series == nil {
				continue
			}
			if len(series) < parts {
				t.Fatalf("%s has only %d samples", p.name, len(series))
			}
			levels := levelsOf(series)
			ofArchive := r == files && !p.server // An archive grows until --keep-for deletes from it.
			tooEarly, wasReset := (r.fillsSlowly || ofArchive) && !longRun, r.lostAtRestart && p.killed
			if tooEarly || wasReset || r.explains {
				table += fmt.Sprintf("  %-9s (%4.0f)\n", p.name, levels)
				continue
			}
			table += fmt.Sprintf("  %-9s  %4.0f\n", p.name, levels)
			if err := errors.Join(r.checkLevels(levels), r.checkSwing(series)); err != nil {
				t.Errorf("%s: %v", p.name, err)
			}
		}
	}
	t.Log(strings.NewReplacer("[", "", "]", "").Replace(table))
}
