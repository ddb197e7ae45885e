// Package storage is the tablet store of a worker: columnar segments, their
// versions and their keys, kept in one Badger database.
//
// A Store owns the database, the cache of decoded column chunks and the
// background work (compaction, reclaiming of space). A Tablet is one replica
// of one tablet: it applies replicated Commands in log order, keeps the applied
// index in the same atomic write as the effect, and serves Snapshots of
// what was committed at or before a timestamp. Records is a small ordered map
// for state machines that hold no table rows.
//
// # Internal packages
//
// A package imports only packages above it in this list.
//
//	fsst        compression of strings by symbols
//	encoding    column chunks
//	bucket      objects with cold rows, their requests and their disk cache
//	segment     segment format, zone maps, key index, sketches
//	idlist      stored row ids
//	manifest    committed segments, sorted runs, delete bitmaps, MVCC visibility
//	command     entries of a tablet's Raft log
//	cache       decoded chunks
//	valuelog    access to Badger's value log
//	disk        lock, checkpoint, verification and repair of files
//	kv          batches, key spaces, snapshot streams, garbage collection
//	records     ordered maps for other state machines
//	chunks      reading of stored segments, key lookups
//	patch       new versions of segments that share chunks
//	hashrun     sorted runs of key hashes, across segments
//	keysearch   the search for primary keys
//	hashindex   secondary indexes
//	scan        pruning and parallel reading of a snapshot
//	compaction  the choice of segments to merge
//
// # Determinism
//
// Every replica applies the same commands, so everything Apply decides is a
// function of the commands alone: no clock, no randomness, no map order, and
// nothing that depends on how rows happen to be cut into segments, since
// compaction is local to a replica.
//
// A tabletState therefore has two sides, replicatedState and localState, whose
// comments state their contracts.
//
// # Files
//
// Replicated apply runs in log order on every replica, through an applier. It is
// the only code that changes a replicatedState:
//
//	apply, inlineprepare, transaction, absorb   staging, prepare and commit
//	delete, patch                               adding, deleting and updating rows
//	unique, keymatcher, keyset                  the check of primary keys
//	outcomes, endings, commitrecords            finished transactions
//	applyspans                                  moves of rows to the bucket and back
//	counters, lease, fence, seal, adopt         timestamps, epochs, splits and merges
//
// Local work runs whenever a replica chooses. It changes a localState, mostly
// through a localWriter, and must keep the live rows as they are:
//
//	maintain, compact, settled, vacuum          turns of background work
//	merge, rowsizes                             merging and rewriting of segments
//	rowtimes, deletetimes                       coalescing of old timestamps
//	sorter, sortingmerge, sortinput,
//	sortinstall, sortedruns                     sorted runs
//	deletecarrier                               deletes that arrive during a merge
//	stretches, spanswitch, spanitems, ownrows   the replica's side of those moves
//	compacthistory, expiry, retention, pressure deleted rows and the horizon
//	indexer, indexstep, indexruns, indexstate,
//	precheck, keymatches                        the key index and prechecks
//	sketches, savedsketches, savedsummaries     statistics and copies of metadata
//	pathsample                                  statistics of JSON paths
//	obsolete, unreferenced                      deletion of replaced data
//
// The leader proposes those moves in cooler, moveplan and spanupload, and a follower confirms them in spanverify.
//
// The files state and raftsnapshot load both sides. Most other files serve readers,
// from the immutable view that Tablet.publish makes of both.
//
// # Imports
//
// The package may import columnar, catalog, sqlstate, Badger and compression
// libraries. It must never know of the network, Raft, SQL text or plans;
// consensus drives it and the worker reads from it.
package storage
