// Package coordinator runs distributed queries.
//
// For each attempt, the Coordinator distributes the plan, waits for admission,
// places the fragments on replicas and starts them. It then runs the root
// fragment, or forwards the workers' batches without decoding them. All fragments
// of an attempt read one snapshot.
//
// A fragment that fails before sending rows may restart on another replica. The
// whole query is retried only while the Sink has received nothing, so no row is
// delivered twice. The Registry lists and cancels running statements.
package coordinator
