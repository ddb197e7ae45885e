package faults

import (
	"fmt"
	"time"

	"skein/e2e/internal/harness"
)

const year = 365 * 24 * time.Hour

// useClocks gives each process a wall clock of its own.
func useClocks(l *lab) {
	l.clocks = map[int]*harness.Clock{gateway: harness.NewClock(l.T, "")}
	for i := range l.Workers {
		l.clocks[i] = harness.NewClock(l.T, "")
	}
}

// useProgramOf lets the process that starts next have the clock of a worker, or of the gateway.
func (l *lab) useProgramOf(number int) {
	if clock := l.clocks[number]; clock != nil {
		l.Program = clock.Program
	}
}

func stepClock(offset time.Duration) func(*lab) (end func()) {
	return func(l *lab) (end func()) {
		l.clocks[l.faulty].Set(offset)
		return func() { l.clocks[l.faulty].Set(0) }
	}
}

func stopClock(l *lab) (end func()) {
	l.clocks[l.faulty].Stop()
	return func() { l.clocks[l.faulty].Set(0) }
}

func restartWithClock(offset time.Duration) func(*lab) (end func()) {
	return func(l *lab) (end func()) {
		l.Workers[l.faulty].Kill()
		end = stepClock(offset)(l)
		l.startWorker(l.faulty)
		return end
	}
}

func stepGatewayClock(offset time.Duration) func(*lab) (end func()) {
	return func(l *lab) (end func()) {
		l.clocks[gateway].Set(offset)
		return func() { l.clocks[gateway].Set(0) }
	}
}

// setAllClocksBack moves the cluster's time, and forward again at the end.
func setAllClocksBack(l *lab) (end func()) {
	setAll := func(offset time.Duration) {
		for _, clock := range l.clocks {
			clock.Set(offset)
		}
	}
	setAll(-time.Hour)
	return func() { setAll(0) }
}

func withdrawnForClock(l *lab) string {
	return fmt.Sprintf(`workers: .*Withdrawn: node %d\b`, l.faulty+1)
}

func wrongGatewayClock(*lab) string { return `clocks: .*this gateway is \d+ days` }
func timestampsAhead(*lab) string   { return `clocks: .*Timestamps are .* ahead` }
