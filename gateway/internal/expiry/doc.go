// Package expiry removes the rows whose table's TTL has run out.
//
// Every gateway runs a Driver. A pass over a table finds the ids of the expired rows with a query,
// and deletes them in ordinary transactions. The table's job in the meta group admits one pass at a
// time.
//
// Invariants:
//   - A row id names one version of a row. A row that is updated after the query is not deleted.
//   - A pass never waits for a row lock. A locked row is left to a later pass.
//   - The meta group confirms the table's version after each commit timestamp is chosen. No row
//     disappears under a TTL whose change has been acknowledged.
//   - A row stays until each rollup has frozen its period.
package expiry
