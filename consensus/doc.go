// Package consensus replicates tablets and the cluster's metadata with Raft, using the dragonboat library. Each tablet
// is one Raft group. One more group, the meta group, holds the tables, tablets, placement and nodes. The package's
// state machines apply committed commands to packages storage and metastore.
//
// It may import storage, metastore and the packages below them. It must not depend on SQL text, plans, gRPC or Flight:
// the worker translates requests into calls of this package, and its errors into statuses.
//
// # The layers
//
//	Node      one process's identity, store, host, meta group and reconciler
//	Host      dragonboat's NodeHost and every tablet replica on it
//	Meta      commands and reads of the meta group
//	group     the Raft state and life cycle of one local replica
//	tabletSM  applies one tablet's log to storage.Tablet
//	metaSM    applies the meta log to storage.Records
//
// Each mechanism is explained, with its invariants, at its main declaration:
//
//	group.propose       proposals, retries and deduplication
//	readTracker         read leases and closed timestamps
//	quiescence          parking and stopping of idle replicas
//	sleeper             the presumed leader of such a replica, and its waking
//	opener              replicas that open after the node has started
//	campaigner          elections that do not wait for a timeout
//	leaderships         leadership transfers before a stop or a full disk
//	raftLogs            the log stores, which logTrimmer keeps small
//	group.saveSnapshot  Raft snapshots
//	reconciler          starting and deleting replicas to match the metadata
//	mover, repairer     membership changes of a tablet's group
//	metaMembership      membership changes of the meta group
//	lastMembers         the survivor of a two-member group
//	admission           what a node accepts while disk space is short (with diskSpace and resumer)
//	scrubber            the background search for corruption
//	comparer, Checks    the comparison of a group's replicas
//	Node.sweepBucket    the deletion and the scrub of objects in the bucket
//	volumeGuard         copied and rolled-back data directories
//	relocation          a cluster that restarts at new addresses
//	Recover             groups that have lost their quorum
//
// # Internal packages
//
// A package imports only packages above it in this list.
//
//	syncutil    synchronization primitives
//	raftlogger  dragonboat's log messages
//	nodehost    opening and closing dragonboat, parking of replicas
//	raftdir     dragonboat's files
//	datadir     identity and lock of a data directory
//	generation  detection of copied and rolled-back directories
//	sleep       what a sleeping replica knows of its group
//	ledger      when each replica was checked, and what was found
//	checker     the protocol by which replicas compare checksums
//	sweep       the protocol by which objects leave the bucket
//	transport   Raft messages over TCP and TLS
//	scheduler   rebalancing, splits and merges
//	recovery    groups that have lost their quorum
//
// # Durability
//
// A write syncs only the Raft log. That is sufficient because of three invariants:
//
//   - A state machine stores the applied index atomically with the entry's effect. After a crash it reports the index
//     that survived, and dragonboat replays the log from there.
//   - The log is truncated only after the store has been synced past the truncation point (group.sync). Otherwise a
//     power failure could lose an entry from both places.
//   - Applying an entry is deterministic: it uses no clock, random number or map order. Otherwise a replay, or another
//     replica, would reach a different state.
//
// # Failure
//
// A state machine that meets an I/O error, or an entry that it cannot decode, stops its replica at that entry and logs
// the cause (group.fail). It never skips an entry, and no later snapshot covers the gap. The replica stays stopped
// until the process restarts, because a write that is retried after an I/O error may silently miss data. There are two
// exceptions: resumer restarts a replica that ran out of disk space, and repairer rebuilds a corrupt one.
//
// A failed sync of the store, which all replicas of the node share, ends the process. So does an error of a Raft log
// store.
package consensus
