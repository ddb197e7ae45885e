// Package aggregate defines the aggregate functions. One Func describes a function to
// the binder, the planner and the operators. Plans name a function by Func.Name, so the
// wire format needs no entry for it.
//
// To add a function, add one file that calls register from init. A decomposable function
// has a State and an Accumulator, as in variance.go. A function that needs all rows of a
// group is Holistic, as in percentile.go. Package contracttest checks every registered function.
//
// The planner imports this package, so it must not import the planner or an operator.
package aggregate
