// Package recovery makes Raft groups work again after they have lost their majority. It
// runs offline, on the data directories of the surviving workers.
//
// For each such group it takes the most recent surviving log, and appends committed
// entries that remove the lost members. The workers apply those entries at their next
// start, like any others. A Note in each directory makes the change restartable, and
// carries the matching change of the metadata to the meta group.
package recovery
