package compat

// Gate is the compatibility version that introduces a format or a message.
type Gate int

// Rehearsal gates a tablet log entry and a message that only the test of rolling upgrades
// writes. It is always one above the default of version, so no release passes it.
const Rehearsal Gate = 8

// Known reports whether this build reads what is behind the gate. A reader must not ask
// whether the gate is open, because the writer may have learned that first.
func (g Gate) Known() bool { return Version >= int(g) }

// The gates of version 4 are closed only on data of release 0.3 whose upgrade is not finalized. Release 0.3
// cannot run beside this build, and release 0.4 reads all formats of version 4. A gate of version 4
// therefore exists only where it decides more than a format.
//
// The meta group's state machine asks the following six. Without them, a log entry that was applied
// at version 3 would have another outcome when it is replayed, and replicas would diverge.
const (
	// KeptHistory gates the bounds of history by owner and retention, the seals that close ended tables
	// to later grants, and the drain that keeps dropped tables.
	KeptHistory Gate = 4
	// ColocationGroups gates the placement of new tablets evenly, and beside those of tables that are partitioned alike.
	ColocationGroups Gate = 4
	// TransactionalDefinitions gates a transaction's changes of schemas, sequences and roles, and their previews.
	TransactionalDefinitions Gate = 4
	// RowSecurity gates policies, BYPASSRLS, and the options security_barrier and security_invoker of a view.
	RowSecurity Gate = 4
	// ColumnPrivileges gates the grants on single columns.
	ColumnPrivileges Gate = 4
	// SingleSignOn gates the links between users and the accounts of an identity provider.
	SingleSignOn Gate = 4
)

// ManagedWorkers gates the commands with which workers join, replace and drain themselves. At version 3,
// Admit would refuse the version that an enrolling worker announces, and a drain would end history.
const ManagedWorkers Gate = 4

// MirroredTables gates the setting skein.mirror, and with it the table option mirror. A mirror that is
// refused the setting keeps its state in format 1, which the mirror of release 0.3 can continue.
const MirroredTables Gate = 4

// The gates of version 5 are closed only on data of release 0.3 or 0.4 whose upgrade is not finalized. No node of those
// releases runs beside this build, so these gates concern only stored data and the replay of logs.

// AdvisoryLocks gates the meta group's table of advisory locks, the calls between gateways, and the functions on locks
// and other sessions, with hashtext.
const AdvisoryLocks Gate = 5

// DeclaredTypes gates what a definition records of its declaration: the spelling of types, and the options of indexes.
const DeclaredTypes Gate = 5

// DeferrableConstraints gates the foreign keys and UNIQUE constraints that are DEFERRABLE.
const DeferrableConstraints Gate = 5

// Domains gates domains, and the function by which a plan checks their values.
const Domains Gate = 5

// Extensions gates the functions of extensions.
const Extensions Gate = 5

// NumericChecks gates the casts, functions and column options that keep a number from losing digits.
const NumericChecks Gate = 5

// DefinitionSettings gates the record that a function's body was quoted, by which a call checks the names in it,
// and the bodies that check_function_bodies leaves unresolved.
const DefinitionSettings Gate = 5

// SecurityDefiner gates the functions that run with the privileges of their owner, and the default privileges that
// keep new functions and types from PUBLIC.
const SecurityDefiner Gate = 5

// LiveDefaults gates the defaults that are bound with the writer's settings and catalog.
const LiveDefaults Gate = 5

// RoleAttributes gates NOINHERIT and VALID UNTIL.
const RoleAttributes Gate = 5

// BoundAccounts gates the meta group's search for the user of an identity provider's account.
const BoundAccounts Gate = 5

// MirroredPartitions gates the format of a mirror's state that lists the partitions of its tables.
const MirroredPartitions Gate = 5

// DroppedDefaultSchema gates the removal of the schema public, and of its standard comment.
const DroppedDefaultSchema Gate = 5

// AnonymousDefaults gates the role settings of the user of a gateway without authentication.
const AnonymousDefaults Gate = 5

// SharedWAL gates the write-ahead log in which the Raft groups of a worker share their syncs. Release 0.4 would not replay it.
const SharedWAL Gate = 5

// SleepingGroups gates the notices by which the replicas of an idle tablet go to sleep and wake each other, the reports
// that list only changed tablets, and the record of a clean stop, which release 0.4 would leave in place while it writes.
const SleepingGroups Gate = 5

// LargeCatalogs gates the higher limit of the table descriptors, the drafts and compressed commits of transactions that
// change the catalog, and the lease that the write locks of one transaction share.
const LargeCatalogs Gate = 5

// MaintainedViews gates the materialized views that are refreshed in place, with their options and state tables.
const MaintainedViews Gate = 5

// Archiving gates the meta group's log of the catalog, and the other requests of skein backup --follow.
const Archiving Gate = 5

// SessionTokens gates the records that the meta group keeps for the session tokens of Flight clients.
const SessionTokens Gate = 6

// ConsistencyChecks gates the log entries and messages by which replicas compare checksums of their rows.
const ConsistencyChecks Gate = 6

// NodeAliases gates the replacement of a damaged node outside a set, whose successor keeps its id as an alias.
const NodeAliases Gate = 6

// Numerics gates the type whose values have their own scale, in plans, definitions and segments.
const Numerics Gate = 6

// NewerForms gates the stored SQL that release 0.5 cannot bind, or binds with another meaning.
const NewerForms Gate = 6

// NetworkTypes gates the types inet and cidr, in plans and definitions.
const NetworkTypes Gate = 6

// NewerFunctions gates the scalar functions that release 0.5 lacks, in plans and definitions.
const NewerFunctions Gate = 6

// ReroutedWrites gates the messages by which a transaction's rows follow a split or a merge.
const ReroutedWrites Gate = 6

// DemotedVoters gates the demotion of voters. Release 0.5 knows only the first replica id of each node.
const DemotedVoters Gate = 6

// BatchedWrites gates the requests with several steps, the log entries with several commands, and the inline rows of
// writes that have no snapshot or commit in one phase.
const BatchedWrites Gate = 6

// ClaimedWrites gates the claims of named writes. A worker of release 0.5 cannot record the token of an END.
const ClaimedWrites Gate = 6

// MovableUploads allows pb.WriteHeader.Movable.
const MovableUploads Gate = 6

// RepeatableTickets allows pb.Ticket.Partition.
const RepeatableTickets Gate = 6

// SchemaHeader lets a request name its default schema. A gateway of release 0.5 would find other tables for it.
const SchemaHeader Gate = 6

// VerifiedArchives gates the result of a follower's verification in the meta group's record of a chain.
const VerifiedArchives Gate = 6

// ArchiveBundles gates the objects of an archive that hold the files of several tables.
const ArchiveBundles Gate = 6

// PacedJobs gates the fields of heartbeats, splits and merges by which the workers limit their background work together.
const PacedJobs Gate = 6

// TransactionalSettings lets a transaction change the cluster's settings, as that of a restore does.
const TransactionalSettings Gate = 6

// SoughtKeys allows pb.StartRequest.Sought and pb.Uncommitted.Prechecked, which narrow the validation of unique keys.
const SoughtKeys Gate = 6

// BlockedSegments gates the segments whose blocks are read one by one, and the encodings of those blocks.
const BlockedSegments Gate = 6

// PartitionedScans allows the function with which a worker keeps one partition of the rows that it scans.
const PartitionedScans Gate = 6

// SampledRanges allows the operators and functions that compute windows and quantiles over sampled ranges.
const SampledRanges Gate = 6

// SortKeys lets a table have a sort key, and compaction write sorted runs.
const SortKeys Gate = 6

// IndexMethods gates the indexes with the methods gin, gist and brin, and the extensions pg_trgm and btree_gin.
const IndexMethods Gate = 6

// FileRanges lets workers inspect and read byte ranges of one CSV or JSON file.
const FileRanges Gate = 6

// Covers gates the placement of replicas by covers, and the fewer tablets of mid-sized tables that follow from it.
const Covers Gate = 6

// AllReplicas gates the table option replicas = 'all'.
const AllReplicas Gate = 6

// TableOrigins lets a rewrite or a restore store the origin of a table's rows.
const TableOrigins Gate = 6

// ReadPromises lets a follower ask its leader for promises, and send skein.barrier in a pull session.
const ReadPromises Gate = 6

// GeneralPulls lets a pull session carry a plan with any operators, and the pings between workers.
const GeneralPulls Gate = 6

// DenseAggregates lets a plan give a partial aggregate the range of its key.
const DenseAggregates Gate = 6

// DashboardViews gates the incremental views that release 0.5 cannot maintain or stores in another layout, rollups, the
// time zone of a view that is not maintained, and the widening of columns that views use.
const DashboardViews Gate = 6

// TransactionNumbers gates the meta group's counter for txid_current, and its record of the last change of each definition.
const TransactionNumbers Gate = 6

// SchemaRenames gates the command and the transaction's change that rename a schema.
const SchemaRenames Gate = 6

// OIDColumns gates the columns and domains of type oid.
const OIDColumns Gate = 6

// MeasuredBuffers allows pb.StartRequest.MeasureBuffers, and the fields of pb.ScanReport that it asks for.
const MeasuredBuffers Gate = 6

// The gates of version 7 are closed while nodes of release 0.6 may run, or may get their data directories back.

// ClockReports gates a gateway's clock in its pings, the trust in every timestamp of a request, and the heartbeats that
// replace later ones. The meta group's state machine asks it.
const ClockReports Gate = 7

// FeedTimes gates the record of how complete a materialized view is, the table skein.feeds, and the columns of
// skein.materialized_views that say what a rollup waits for.
const FeedTimes Gate = 7

// NodeActivity gates the definitions that read skein.node_activity.
const NodeActivity Gate = 7

// TabletBounds gates the bounds of tablets: their log entries, their records, and the commands of the meta group.
const TabletBounds Gate = 7

// HiddenRecords gates the digest with which a plan says that it hides the records in a consumer's tables. Workers check it.
const HiddenRecords Gate = 7

// RefreshedOptions gates the refreshes that keep an ALTER of replicas, auto_split or history_retention that has
// overlapped them. The meta group's state machine asks it.
const RefreshedOptions Gate = 7

// EpochPeriods gates the rollups whose periods are numbers.
const EpochPeriods Gate = 7

// OutcomeChecks gates the requests with which the replica check compares the outcomes of a transaction's participants.
const OutcomeChecks Gate = 7

// ColumnDefaults gates the function skein_column_default. A client that has found it may go on to any other gateway.
const ColumnDefaults Gate = 7

// DayFirstDates gates the casts of DuckDB's dialect that read a date with dots as day first, in plans and definitions.
const DayFirstDates Gate = 7

// NestedFileTypes gates the types within JSON files, maps and their functions, structs with a JSON field, and the fields of text exports.
const NestedFileTypes Gate = 7

// Variants gates the columns of Parquet's type VARIANT that are read as JSON, and the order by value that they share
// with the printed numbers of a frame.
const Variants Gate = 7

// TextFileOptions gates files that are read by lines, whole or as JSON other than objects, and the options that format an export.
const TextFileOptions Gate = 7

// CommonJoinTypes gates the definitions in which a column of USING has the common type of both sides.
const CommonJoinTypes Gate = 7

// InfiniteFields gates the definitions in which a field of an infinite date is infinite.
const InfiniteFields Gate = 7

// Functions7 gates the functions and forms that release 0.6 lacks, in plans and definitions.
const Functions7 Gate = 7

// SpeculatedExpressions gates the call with which a plan computes an expression before a join.
const SpeculatedExpressions Gate = 7

// PrefixedText gates the segments of format 7, whose strings may take their prefixes from others.
const PrefixedText Gate = 7

// LongLeases gates the long read leases of idle tablets, whose end a writer of release 0.6 would not wait for.
const LongLeases Gate = 7

// FetchSessions gates the sessions in which a worker reads the exchanges of another.
const FetchSessions Gate = 7

// RowOrigins gates the marks of backups, in the meta group and in tablets. Once there is one, splits and merges store the origins of rows.
const RowOrigins Gate = 7

// WidenedColumns gates the changes of a column to a wider number that rewrite no row. Release 0.6 cannot read the older segments.
const WidenedColumns Gate = 7

// QueryCache gates pb.StartRequest.QueryCache, the fields of pb.ScanReport that it allows, and a role's default of query_cache.
const QueryCache Gate = 7

// ColdRows gates the table option cold_after, the log entries that move rows to the bucket and back, and the sweep of the bucket.
const ColdRows Gate = 7

// StatementUsage gates the workers' reports of what a statement has used, the history's columns for them, and the limits on
// the bytes that a statement scans and fetches.
const StatementUsage Gate = 7

// UserShares gates the role setting max_total_memory, and the weight in the header of a write.
const UserShares Gate = 7

// Routines gates procedures, and the functions that are written in PL/pgSQL.
const Routines Gate = 7

// Serializable gates the isolation level SERIALIZABLE, whose commits ask the tablets to check what was read.
const Serializable Gate = 7

// TimesWithZone gates the type timetz, in plans, definitions and segments.
const TimesWithZone Gate = 7
