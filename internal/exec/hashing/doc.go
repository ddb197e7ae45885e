// Package hashing provides the hash tables of joins and aggregation, and the partition
// hash.
//
// Tables have a random Seed. The partition hash is fixed: all nodes of a query must
// compute the same value for equal keys.
package hashing
