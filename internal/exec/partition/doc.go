// Package partition keeps the input of a parallel aggregate by the hash of its keys, so that each partition can be
// grouped in a table that fits the CPU cache.
//
// The rows are divided once. The same partitions are the units of work for the cores, and the units in which rows
// that do not fit in memory are written to disk and read back.
package partition
