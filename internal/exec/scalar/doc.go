// Package scalar is the registry of scalar functions and operators.
//
// The packages below it declare families of functions with Register and Extend. Package
// eval imports them all. Resolve chooses an overload for the binder. Lookup and
// Function.Bind create its kernel for the evaluator. After initialization the registry
// is immutable and safe for concurrent use.
package scalar
