// Package scalar is the registry of scalar functions and operators.
//
// The packages below it declare families of functions with Register and Extend. Package
// families imports them all. Resolve chooses an overload for the binder. PropertiesOf tells
// the planner what it may do with a call. Lookup and Function.Bind create the kernel for the
// evaluator. After initialization the registry is immutable and safe for concurrent use.
package scalar
