// Package cost estimates the cardinality and size of logical plans, and the cost of
// sending rows.
//
// It uses distinct counts, bounds and most common values, and fixed selectivities where
// statistics are missing. An estimate affects the choice of a plan, never a result.
// Arithmetic on counts saturates.
package cost
