// Package join implements hash joins, range joins and nested-loop joins of every kind.
//
// The parallel parts of a join share one build side, and each reads its own probe input.
// The build side publishes dynamic filters to the probe inputs. If it exceeds the memory
// budget, both sides spill and are joined partition by partition. A build side that
// cannot be partitioned overflows to mapped files.
package join
