// Package sessiontrack finds out whether a Flight client has lost its session.
//
// Invariant: a statement runs in the session state that its client has made, or it fails. Drivers miss tokens and return
// old ones, so the invariant rests on a record in the meta group, and on three rules:
//
//   - A gateway records new state before it acknowledges the statement that has made it.
//   - A gateway serves a client only if the record named it less than leaseTime ago. Otherwise it takes the record over.
//     Any state in that record is lost, and stays there until a call has reported the loss.
//   - After a takeover, a gateway waits out the former gateway's lease before it reports a loss or acknowledges state.
//
// While records are unavailable, the marks in the tokens take their place. See docs/internals/sessions.md.
package sessiontrack
