// Package membership is the part of the meta state machine that tracks the cluster's nodes: their states, heartbeats
// and reports, the join tokens, and the placement of new replicas.
//
// The rules of package machine apply. A method is deterministic, and changes nothing if it returns an error. Every
// change is written to a Journal, whose records Load restores.
package membership
