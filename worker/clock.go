package worker

import (
	"context"

	"skein/consensus"
	"skein/flightproto"
	"skein/internal/base/clocksync"
	"skein/internal/base/hlc"
	"skein/sqlstate"
)

// observe moves the clock past a timestamp in a request. See consensus.ObserveRequest for the error.
func (e *serviceEnv) observe(timestamp uint64) error {
	return observeRequest(e.node, timestamp)
}

func observeRequest(node Node, timestamp uint64) error {
	return toWireError(consensus.ObserveRequest(node.Clock(), node.Metadata(), timestamp))
}

// advance moves the clock past a timestamp that is stored, or that another worker has sent.
func (e *serviceEnv) advance(timestamp uint64) { hlc.Advance(e.node.Clock(), timestamp) }

// physicalMicros is the time that a node's timestamps follow, or 0 while its clock is not set.
func physicalMicros(clock *hlc.Clock) int64 {
	if source := clocksync.Of(clock); source != nil && !source.IsSet() {
		return 0
	}
	return hlc.TimeOf(hlc.Physical(clock)).UnixMicro()
}

// awaitVisible delays a reply that may reveal a commit until every later read sees that commit too.
//
// A commit can lie ahead of most clocks, for example above a read lease. Its own client waits that out. Another client
// could read the commit meanwhile, and then miss it through a gateway whose timestamps are a little lower. The wait is
// usually over before the commit has been replicated.
func awaitVisible(ctx context.Context, clock *hlc.Clock, commit uint64) error {
	source := clocksync.Of(clock)
	// Without any majority's time, gateways have no quorum either, and say that their results may be outdated.
	if source == nil || source.IsAlone() || !source.Known() || source.HasPassed(commit) {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, clocksync.MaxDelay, errCommitAhead())
	defer cancel()
	return source.AwaitPassed(ctx, commit)
}

func errCommitAhead() error {
	return flightproto.WithReason(flightproto.Unavailable,
		sqlstate.New(sqlstate.ConnectionFailure, "the last commit is ahead of the clocks of the workers that this worker reaches").
			WithHint("See the check \"clocks\" in skein.health."))
}
