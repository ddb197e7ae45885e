// Package mathfn registers the mathematical, bitwise and random functions.
package mathfn
