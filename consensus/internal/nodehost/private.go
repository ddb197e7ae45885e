package nodehost

import (
	"fmt"
	"reflect"
	_ "unsafe" // for go:linkname
)

// This file lists all of dragonboat's private state that Skein uses. Each group says why no public interface serves. Each
// entry names dragonboat's type and the reason. Check them all before you change dragonboat's revision.
//
// Tests use a little more. The simulation sets RequestResult's code and result, to answer in dragonboat's place. Package
// powertest replaces vfs.DefaultFS, to see all writes. consensus/busy_test.go calls handleLogDBInfo, to plant a stale signal.

// private names an unexported field. TestPrivateStateIsListed allows no value outside this file.
type private struct{ name string }

// The node registry. dragonboat's panics when a replica moves, and this revision has no option for another.
var (
	hostRegistry      = private{"nodes"}     // NodeHost: replaced, because replicas record their members in it
	hostTransport     = private{"transport"} // NodeHost: leads to the transport's copy
	transportRegistry = private{"resolver"}  // Transport: replaced, because it addresses the messages
)

// The log store. Expert.LogDBFactory could wrap it, but the store's own factory is in an internal package.
var (
	hostGuarded       = private{"mu"}     // NodeHost: holds the log store and the list of replicas
	hostLogs          = private{"logdb"}  // NodeHost.mu: wrapped in the shared WAL
	hostEngine        = private{"engine"} // NodeHost: leads to the engine's copy, and to the workers
	engineLogs        = private{"logdb"}  // engine: wrapped too, because the workers write through it
	logShards         = private{"shards"} // ShardedDB: leads to each store
	shardStore        = private{"kvs"}    // db: leads to Pebble
	storePebble       = private{"db"}     // KV: the shared WAL syncs it, and records its position there
	storeWriteOptions = private{"wo"}     // KV: its Sync is turned off, so durability rests on package groupcommit
)

// A replica's start. No call wakes the workers, whose timers would delay each new table.
var (
	hostEnv       = private{"env"}            // NodeHost: names the snapshot directory, which Starter creates early
	replicaOpened = private{"initializedC"}   // node: tells when the replica can take its first step
	stepReloads   = private{"stepCCIReady"}   // engine: makes a step worker list its replicas again
	stepWork      = private{"stepWorkReady"}  // engine: makes it step a replica
	applyReloads  = private{"applyCCIReady"}  // engine: makes an apply worker list its replicas again
	applyWork     = private{"applyWorkReady"} // engine: makes it apply a replica's entries
	workSignals   = private{"channels"}       // workReady: a blocking send shows that the worker has got the last signal
	workMarks     = private{"maps"}           // workReady: leads to each worker's marks
	marksLock     = private{"mu"}             // readyShard: guards the marks
	markedGroups  = private{"ready"}          // readyShard: without a mark, the worker would serve all groups
)

// Parking. With Config.Quiesce an idle replica still gets every tick, and StopReplica costs an election.
var (
	hostReplicas       = private{"shards"}              // NodeHost.mu: the list that a parked replica leaves, and the way to each node
	listLock           = private{"RWMutex"}             // NodeHost.mu: guards changes of the list
	listChanges        = private{"cci"}                 // NodeHost.mu: workers reload the list only when this count changes
	listMonitor        = private{"cciCh"}               // NodeHost.mu: wakes the goroutine that watches for stopped replicas
	snapshotPool       = private{"wp"}                  // engine: leads to the snapshot workers
	snapshotReloads    = private{"cciReady"}            // workerPool: its signal to list the replicas again
	snapshotWork       = private{"saveReady"}           // workerPool: resumes a snapshot that was requested during parking
	replicaSnapshots   = private{"ss"}                  // node: leads to the next two
	snapshotSaving     = private{"savingFlag"}          // snapshotState: a replica is not parked during a snapshot
	snapshotTruncation = private{"compactLogTo"}        // snapshotState: a replica is not parked before its log is truncated
	pendingReads       = private{"pendingReadIndexes"}  // node: has a requestClock
	pendingMembership  = private{"pendingConfigChange"} // node: has a requestClock
	pendingSnapshot    = private{"pendingSnapshot"}     // node: has a requestClock
	pendingProposals   = private{"pendingProposals"}    // node: leads to the proposals' shards
	pendingShards      = private{"shards"}              // pendingProposal: each has a requestClock
	requestClock       = private{"ltick"}               // logicalClock: advanced after parking, or the first requests would time out
)

// Progress, which decides whether a replica may be parked. It needs the state of one moment. GetLeaderID returns a copy
// that may lag, GetNodeHostInfo visits all replicas, and neither has the positions in the log.
var (
	replicaRaftLock = private{"raftMu"}               // node: guards the Raft state
	replicaPeer     = private{"p"}                    // node: leads to the Raft state
	peerRaft        = private{"raft"}                 // Peer: the Raft state
	replicaMachine  = private{"sm"}                   // node: its applied index also counts the entries that Skein never sees
	raftTerm        = private{"term"}                 // raft: sleeping replicas compare it
	raftLeader      = private{"leaderID"}             // raft: the leader of that term parks first
	raftTransfer    = private{"leaderTransferTarget"} // raft: a transfer keeps the group awake
	raftLearners    = private{"nonVotings"}           // raft: a learner keeps the group awake
	raftVoters      = private{"remotes"}              // raft: leads to the next two
	voterMatched    = private{"match"}                // remote: a voter that lags keeps the group awake
	voterSnapshot   = private{"snapshotIndex"}        // remote: a snapshot stream keeps the group awake
	raftLog         = private{"log"}                  // raft: leads to the positions in the log
	logCommitted    = private{"committed"}            // entryLog: sleeping replicas compare it
	logTail         = private{"inmem"}                // entryLog: uncommitted entries keep the group awake
	tailStart       = private{"markerIndex"}          // inMemory: the index of its first entry
	tailEntries     = private{"entries"}              // inMemory: their number gives the end of the log
)

// Queues, which start small and grow on demand. dragonboat's have a fixed size.
var (
	poolReplicas     = private{"nodes"}               // workerPool: gives the type of a node before one has started
	replicaMessages  = private{"mq"}                  // node: grown, searched for proposals, and emptied after parking
	replicaProposals = private{"incomingProposals"}   // node: grown
	replicaReads     = private{"incomingReadIndexes"} // node: grown
	queueLock        = private{"mu"}                  // each queue: guards its other fields
	queueSize        = private{"size"}                // each queue: its capacity, which is raised
	queueLength      = private{"idx"}                 // each queue: tells when to grow
	queueLeft        = private{"left"}                // each queue: one buffer, replaced by a larger one
	queueRight       = private{"right"}               // each queue: the other buffer
	queueFillsLeft   = private{"leftInWrite"}         // each queue: tells which buffer has the elements to keep
)

// dragonboat allocates a replica's buffers at their maximum size, more than 1 MiB in all. It reads the sizes from these
// variables whenever a replica starts. Its only public way to set them is a JSON file in the working directory.

//go:linkname receiveQueueLen github.com/lni/dragonboat/v4.receiveQueueLen
var receiveQueueLen uint64 // the first size of replicaMessages

//go:linkname proposalQueueLen github.com/lni/dragonboat/v4.incomingProposalsMaxLen
var proposalQueueLen uint64 // the first size of replicaProposals

//go:linkname readQueueLen github.com/lni/dragonboat/v4.incomingReadIndexMaxLen
var readQueueLen uint64 // the first size of replicaReads

//go:linkname proposalShards github.com/lni/dragonboat/v4.pendingProposalShards
var proposalShards uint64 // the number of pendingShards, each of which costs memory and time

//go:linkname entrySliceSize github.com/lni/dragonboat/v4/internal/raft.entrySliceSize
var entrySliceSize uint64 // the capacity of a new tailEntries

//go:linkname entrySliceFree github.com/lni/dragonboat/v4/internal/raft.minEntrySliceSize
var entrySliceFree uint64 // the room below which tailEntries is replaced; must be below its capacity

// in finds the field in a struct type. It panics if the field is missing.
func (p private) in(owner reflect.Type) reflect.StructField {
	f, ok := owner.FieldByName(p.name)
	if !ok {
		panic(fmt.Sprintf("%s has no field %s in this revision", owner, p.name))
	}
	return f
}

// field follows a path of unexported fields, and returns the last one in a settable form.
func field(of any, path ...private) reflect.Value {
	v := reflect.ValueOf(of)
	for _, step := range path {
		for v.Kind() != reflect.Struct {
			v = v.Elem()
		}
		f := v.FieldByIndex(step.in(v.Type()).Index)
		v = reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem()
	}
	return v
}
