// Package compare compares query results. Values must match exactly, except for floats. Row order matters only in the
// columns that the query orders by.
package compare
