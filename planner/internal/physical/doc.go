// Package physical defines the distributed plan: fragments of operators, connected by
// exchanges. It validates plans, binds their parameters and prunes tablets.
//
// The operators of a fragment are in postfix order over a stack of streams. Package
// planner builds the plans.
package physical
