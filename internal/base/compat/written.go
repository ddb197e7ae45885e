package compat

// WrittenTables gates CommitTransaction.Written, with which the meta group checks the names of the tables that take rows.
const WrittenTables Gate = 4
