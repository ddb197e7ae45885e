// Package simulation runs a whole cluster in one process, under faults that a seed chooses.
//
// Gateways, workers, consensus nodes and stores are the real ones. The network, dragonboat, the disks, the bucket and
// the clocks are models. Run needs the runtime of package detruntime. There, one goroutine runs at a time and until it blocks, so
// this package takes no locks.
//
// See internal/testing/README.md.
package simulation
