// Package scalar is the registry of scalar functions, operators and casts.
//
// Resolve chooses an overload for the binder. Lookup and Function.Bind create its kernel
// for the evaluator. Each topic file, such as text.go, lists its functions with their
// signatures, documentation and kernels. The registry is immutable and safe for
// concurrent use.
package scalar
