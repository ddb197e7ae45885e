// Package scheduler keeps tablets at a useful size and spread evenly over the nodes.
// Every node runs one scheduler, which has four loops.
//
// The balancer reports tablet sizes and loads, and starts the replica moves and
// leader transfers that package placement plans. The second loop starts splits and
// merges by size and load, and executes them for the tablets that the node leads.
// The third gives old tablets the bounds by which queries skip them. The fourth moves
// cold rows to the bucket and back.
//
// All durable state is in the meta group, so another node can take over any job. The
// package reaches its node only through Config. The tests that need a cluster
// are in package consensus.
package scheduler
