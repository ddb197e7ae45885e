// Package fingerprint identifies the columns of an exchange. The planner stores
// a fingerprint in each exchange, and receivers compare it with the schema that
// arrives. This detects swapped or foreign columns whose types match.
//
// Nodes of different releases compare fingerprints, so the hash must not change.
package fingerprint
