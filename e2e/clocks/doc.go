// Package clocks tests commits, reads and deletions while wall clocks are wrong. Each process has a clock of its own, which
// the tests step or stop. Package faults runs its workloads beside such faults too.
package clocks
