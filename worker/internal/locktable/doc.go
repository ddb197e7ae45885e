// Package locktable holds a worker's row and key locks in memory.
//
// The locks make writers queue. They are not replicated, and a restart or a change of
// leader loses them. Correctness does not depend on them, because a tablet checks every
// commit for conflicts.
package locktable
