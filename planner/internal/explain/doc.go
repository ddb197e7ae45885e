// Package explain prints logical and distributed plans, with estimates and run-time
// statistics.
//
// ExplainStages produces the output of EXPLAIN, whose JSON names clients rely on.
// ExplainLite and Explain print every node and fragment, for tests and debugging.
package explain
