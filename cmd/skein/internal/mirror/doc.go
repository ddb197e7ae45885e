// Package mirror copies tables from PostgreSQL to Skein, and follows them by logical replication.
// docs/internals/mirror.md describes the design.
//
// The position is an LSN. An entry is a selected table, and its parts are the table itself and its partitions. A layout
// is the column list of a pgoutput Relation message. Values travel in PostgreSQL's text form. These invariants hold:
//
//   - A table in the state following has exactly the source transactions that committed before the mirror's position.
//   - Every transaction that changes such a table locks the mirror's row in skein_mirrors, checks its revision, and
//     stores the new position in it. The position is confirmed to PostgreSQL only after that commit.
//   - A background copy changes only the tables that it has claimed, and checks the claim in each transaction.
//   - The slot is not confirmed beyond the position of a table that waits for a partial copy.
//   - A partial copy deletes rows by the stored bounds of their partitions, so those bounds must match the stored rows.
//     A table's set of partitions is therefore checked before each commit that changes its rows.
//   - A tuple is committed only if its table's definition was compared with PostgreSQL's catalog after its layout
//     arrived.
//   - After a failure the state is reloaded, which also resolves an ambiguous commit.
package mirror
