// Package compare tells whether two query results are the same: exact values,
// except for floating point, in any order, except for the columns that the
// query orders by.
package compare
