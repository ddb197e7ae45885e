//go:build linux

package soak

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

const (
	// parts is the number of equal parts into which a run's samples are divided.
	parts = 5
	// growthShare is the share of the middle part's level by which the last part may exceed it, besides a resource's slack.
	growthShare = 0.1
)

// resource is something that a process can leak.
type resource struct {
	name string
	// slack covers what comes and goes by itself.
	slack float64
	// fillsSlowly marks a resource that caches, logs and history take for many minutes. Only a long run checks it.
	fillsSlowly   bool
	lostAtRestart bool
	// steady marks a resource whose use hardly varies under an even load.
	steady bool
	// explains marks a resource that is only recorded.
	explains bool
}

var (
	heap       = &resource{name: "heap in MiB", slack: 8, fillsSlowly: true, lostAtRestart: true}
	anonymous  = &resource{name: "anonymous memory in MiB", slack: 16, fillsSlowly: true, lostAtRestart: true}
	goroutines = &resource{name: "goroutines", slack: 10, steady: true}
	openFiles  = &resource{name: "open files", slack: 8, steady: true}
	files      = &resource{name: "files on disk", slack: 16}
	disk       = &resource{name: "disk in MiB", slack: 32, fillsSlowly: true} // The slack is one file of the value log.
	bucketKeys = &resource{name: "keys in the bucket", slack: 8, fillsSlowly: true}
	bucketSize = &resource{name: "bucket in MiB", slack: 1, fillsSlowly: true}

	resources = []*resource{heap, anonymous, goTotal, outsideOfGo, heapSpans, heapIdle, stacks, runtimeOwn,
		goroutines, openFiles, files, disk, bucketKeys, bucketSize}
)

// levelsOf returns the lower quartile of each part of a series. A leak raises it, and the peaks of faults and compactions do not.
func levelsOf(series []float64) (levels [parts]float64) {
	for i := range levels {
		part := slices.Sorted(slices.Values(series[i*len(series)/parts : (i+1)*len(series)/parts]))
		levels[i] = part[len(part)/4]
	}
	return levels
}

// checkLevels returns an error if the last level is clearly above the middle one.
func (r *resource) checkLevels(levels [parts]float64) error {
	middle, last := levels[parts/2], levels[parts-1]
	if limit := middle*(1+growthShare) + r.slack; last > limit {
		return fmt.Errorf("%s: grown from %.0f in the middle of the run to %.0f at its end, above the limit of %.0f", r.name, middle, last, limit)
	}
	return nil
}

// checkSwing returns an error if a steady resource is often far above its floor in the later half of a series. That finds a
// leak which each restart or new connection resets, and whose levels are therefore equal.
func (r *resource) checkSwing(series []float64) error {
	later := slices.Sorted(slices.Values(series[len(series)/2:]))
	floor, high := later[len(later)/10], later[len(later)*3/4]
	if limit := floor*1.5 + r.slack; r.steady && high > limit {
		return fmt.Errorf("%s: swings from %.0f to %.0f, above the limit of %.0f", r.name, floor, high, limit)
	}
	return nil
}

func TestLevelsFindALeak(t *testing.T) {
	for name, test := range map[string]struct {
		value func(i int) int
		leaks bool
	}{
		"a cache that fills":      {func(i int) int { return min(10*i, 300) }, false},
		"a small sawtooth":        {func(i int) int { return 100 + i%10*5 }, false},
		"a late peak":             {func(i int) int { return 100 + i/95*1000 }, false},
		"a leak":                  {func(i int) int { return 100 + i }, true},
		"a leak below a sawtooth": {func(i int) int { return 100 + i%10*5 + i }, true},
		"a leak that is reset":    {func(i int) int { return 20 + i%10*20 }, true},
	} {
		series := make([]float64, 100)
		for i := range series {
			series[i] = float64(test.value(i))
		}
		if err := errors.Join(goroutines.checkLevels(levelsOf(series)), goroutines.checkSwing(series)); (err != nil) != test.leaks {
			t.Errorf("%s: the check returns %v", name, err)
		}
	}
}
