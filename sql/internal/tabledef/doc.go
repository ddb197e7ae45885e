// Package tabledef binds the definition of a table: its columns, defaults, constraints,
// indexes, sequences and partitioning. CREATE TABLE and ALTER TABLE share these rules.
//
// Create fills a new description. Plan applies the actions of an ALTER TABLE to a copy of an
// existing one, and says what work the stored rows need. Neither changes the catalog.
// Defaults, checks and generated columns are stored as SQL, which DefaultIn, Violates and
// Generated bind again for each write.
//
// Package bind owns the statements, with their names and their IF EXISTS clauses.
package tabledef
