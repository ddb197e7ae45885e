// Package retention holds how much the replicated state machines remember.
//
// The bounds are part of the replicated state, so all replicas must use the same
// values. They are variables only so that the simulation can shrink them. It does so
// while no state machine runs.
package retention

var (
	// TabletOutcomes is how many outcomes of finished transactions a tablet remembers.
	TabletOutcomes = 65536
	// MetaOutcomes is how many outcomes of transactions the meta group remembers.
	MetaOutcomes = 65536
	// MetaAnswers is how many requests to the meta group, newest first, can be repeated.
	MetaAnswers = 1024
)
