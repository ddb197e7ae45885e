// Package exchange implements the producing end of exchanges: repartition, broadcast and
// shared subplans. Each turns one operator into one output operator per consumer. Rows
// for a stalled consumer are buffered and spilled, so that it cannot block the others
// indefinitely. The package does no network I/O.
package exchange
