// Package unique builds the queries that find rows by the values of a unique key, and those that
// find duplicates. It runs none of them.
package unique
