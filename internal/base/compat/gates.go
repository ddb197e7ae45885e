package compat

// Gate is the compatibility version that introduces a format or a message.
type Gate int

// Rehearsal gates a tablet log entry and a message that only the test of rolling upgrades
// writes. It is always one above the default of version, so no release passes it.
const Rehearsal Gate = 6

// Known reports whether this build reads what is behind the gate. A reader must not ask
// whether the gate is open, because the writer may have learned that first.
func (g Gate) Known() bool { return Version >= int(g) }

// MetaFormat6 gates format 6 of the meta group's log entries.
const MetaFormat6 Gate = 4

// KeptHistory gates the meta group's bounds of history by owner and retention, the seals that close
// ended tables to later grants, and an UNDROP that brings its foreign keys.
const KeptHistory Gate = 4

// WrittenTables gates CommitTransaction.Written, with which the meta group checks the names of the tables that take rows.
const WrittenTables Gate = 4

// DivisionNotice gates a role's default of skein.division_notice, which an older release cannot restore or reset.
const DivisionNotice Gate = 4

// TableWriters gates the lock requests by which a change of a table waits for its writers, and the
// choice of a deadlock's victim that spares the holders of tables' write locks.
const TableWriters Gate = 4

// WorkerFragments gates plans with one fragment per stage and worker: scans and writes of several
// tablets, scans that replicas share, and exchanges to several ranges of buckets or keys. Only such
// plans have nearest joins.
const WorkerFragments Gate = 4

// LargeKeyFilters gates the lists, digests and large sets of keys that a join sends to its probe side,
// and the keys in a ticket.
const LargeKeyFilters Gate = 4

// StatusChanges gates the worker status that has only what changed, and the sketches in it.
const StatusChanges Gate = 4

// ColocationGroups gates the meta group's placement of tables that are partitioned alike, and its even spread.
const ColocationGroups Gate = 4

// WorkerUploads gates the upload that carries the rows of several tablets of one worker.
const WorkerUploads Gate = 4

// DeleteSets gates the rows to delete as compressed sets: in uploads, log entries and the records of transactions.
const DeleteSets Gate = 4

// ChangeQueries gates StartRequest.for_change.
const ChangeQueries Gate = 4

// InfiniteIntervals gates the intervals infinity and -infinity, which an older release takes for long ones.
const InfiniteIntervals Gate = 4

// RoleDefaults gates a role's defaults of the settings that release 0.3 lacks or holds fixed. It would ignore them.
const RoleDefaults Gate = 4

// ScramVerifiers gates the SCRAM verifier in a user's stored password, which an older gateway cannot read.
const ScramVerifiers Gate = 4

// TransactionalDefinitions gates a transaction's changes of schemas, sequences and roles, and their previews.
const TransactionalDefinitions Gate = 4

// RowSecurity gates policies, BYPASSRLS, and the options security_barrier and security_invoker of a view.
// An older gateway would ignore them.
const RowSecurity Gate = 4

// ColumnPrivileges gates the grants on single columns, and the tickets that depend on one.
const ColumnPrivileges Gate = 4

// SingleSignOn gates what the metadata and the login tokens say about the users of an identity provider.
const SingleSignOn Gate = 4

// ManagedWorkers gates the commands and messages with which workers join, replace and drain themselves.
const ManagedWorkers Gate = 4

// MirroredTables gates the setting skein.mirror, and with it the table option mirror and the requests of a
// mirror's session. An older gateway would let everybody write to such a table.
const MirroredTables Gate = 4

// LockModes gates the lock requests with modes that release 0.4 lacks, sets of keys, seals, and the release of locks by savepoint.
const LockModes Gate = 5

// DeclaredTypes gates what a definition records of its declaration: the spelling of types, and the options of indexes.
const DeclaredTypes Gate = 5

// NumericChecks gates the casts, functions and column options that keep a number from losing digits.
const NumericChecks Gate = 5

// PostgresValues gates the functions and casts of text, times, arrays and JSON that release 0.4 lacks.
const PostgresValues Gate = 5

// DefinitionSettings gates the record that a function's body was quoted, by which a call checks the names in it.
const DefinitionSettings Gate = 5

// FileIdentity gates what a plan says about a file beyond its size and time.
const FileIdentity Gate = 5

// FinalFileNames gates the plans by which workers write an Iceberg table's data files under their final names.
const FinalFileNames Gate = 5

// BoundAccounts gates the meta group's search for the user of an identity provider's account.
const BoundAccounts Gate = 5

// StoredForms gates the views, functions and table definitions with SQL that release 0.4 cannot bind.
const StoredForms Gate = 5

// MirroredPartitions gates the format of a mirror's state that lists the partitions of its tables.
const MirroredPartitions Gate = 5
