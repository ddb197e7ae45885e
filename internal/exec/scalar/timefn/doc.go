// Package timefn registers the functions on dates, times and intervals.
package timefn
