package syncutil

import "time"

// The bounds of a DutyCycle's pauses.
const (
	minRest = 50 * time.Millisecond
	maxRest = time.Second
)

// DutyCycle lets one goroutine's long task work only half of the time while a condition holds.
type DutyCycle struct {
	slow    func() bool
	resumed time.Time
}

// NewDutyCycle returns the DutyCycle of a task that begins now.
func NewDutyCycle(slow func() bool) *DutyCycle { return &DutyCycle{slow, time.Now()} }

// Yield is called between two steps. It may pause for as long as the task has worked, or until stop is closed.
func (d *DutyCycle) Yield(stop <-chan struct{}) {
	worked := time.Since(d.resumed)
	if worked < minRest {
		return
	}
	if d.slow() {
		select {
		case <-time.After(min(worked, maxRest)):
		case <-stop:
		}
	}
	d.resumed = time.Now()
}
