// Package plantest provides catalogs, plan builders and TPC-H trees for the tests of the
// planner.
package plantest
