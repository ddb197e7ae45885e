// Package operators registers the arithmetic, comparison, logical and conditional
// operators.
package operators
