// Package jobs is the part of the meta state machine that records multi-step work on tablets: splits, merges, replica
// moves and repairs.
//
// A Set checks the order of the steps, and workers carry them out. The Set holds no tables or nodes, and reaches them
// through a Host.
//
// The rules of package machine apply. A method is deterministic, and changes nothing if it returns an error. Every
// change is written to the Host, whose records Load restores.
package jobs
