// Package retention holds how much the nodes remember, and for how long.
//
// The bounds are variables only so that the simulation can shrink them. It does so while no
// node runs.
package retention

import "time"

// These bounds are part of the replicated state, so all replicas must use the same values.
var (
	// TabletOutcomes is how many outcomes of finished transactions a tablet remembers.
	TabletOutcomes = 65536
	// MetaOutcomes is how many outcomes of transactions the meta group remembers.
	MetaOutcomes = 65536
	// MetaAnswers is how many requests to the meta group, newest first, can be repeated.
	MetaAnswers = 1024
)

// IdleLease is how long after a statement a gateway renews its lease of the metadata ahead of need.
var IdleLease = 2 * time.Second
