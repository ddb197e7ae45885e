package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/groupcommit"
	"skein/consensus/internal/raftdir"
	"skein/consensus/internal/scheduler"
	"skein/consensus/internal/sweep"
	"skein/consensus/internal/transport"
	"skein/internal/base/hlc"
	"skein/storage"
)

// Bucket is what the store and the sweep need of the bucket of cold rows. Package coldstore has the real one.
type Bucket interface {
	storage.Bucket
	sweep.Bucket
	// Location is the same on all workers, and has no credentials.
	Location() string
}

// Defaults of Config.
const (
	// defaultRTT is the tick of all Raft timers. Each tick costs CPU time for every running replica, even an idle one.
	defaultRTT = 250 * time.Millisecond
	// defaultHeartbeat and defaultElection apply to groups of several replicas. The election timeout is long enough for
	// a leader to survive a disk stall of a second. A leader whose process dies is replaced sooner: see campaigner.
	defaultHeartbeat = 250 * time.Millisecond
	defaultElection  = 1500 * time.Millisecond
	// defaultLogBytes is how much a replica's log grows between truncations.
	defaultLogBytes = 64 << 20
	// defaultInFlight bounds the bytes of a host's proposals in flight, so that the disk can write its backlog well
	// within an election timeout.
	defaultInFlight = 32 << 20
	// defaultBalanceEvery is the mean interval between rounds of the balancer.
	defaultBalanceEvery = 5 * time.Second
)

// The on-disk layout depends on these sizes: changing them makes existing directories unreadable.
const (
	logStores    = groupcommit.Stores
	execShards   = 4
	memtableSize = 8 << 20
	memtables    = 3
)

// Config describes a Host.
type Config struct {
	// Cluster is the cluster's name. The host refuses nodes of other clusters.
	Cluster string
	// ClusterID distinguishes clusters with the same name. It is "" in clusters created by early releases.
	ClusterID string
	NodeID    catalog.NodeID
	// DataDir is a directory for the host's exclusive use.
	DataDir string
	// RaftAddress is the host:port that the host listens on and advertises to its peers.
	RaftAddress string
	// ListenAddress overrides the address to listen on, "" for RaftAddress.
	ListenAddress string
	// Isolated is for the only node of a cluster whose only gateway is in the same process. The host
	// opens no port. Temporary tables then end with the process, and not with their gateway's lease.
	Isolated bool
	// Peers are the Raft addresses of the nodes known at the start. Host.SetAddress adds more.
	Peers map[catalog.NodeID]string
	// Told are Raft addresses that override those which the metadata has when the host starts.
	Told  map[catalog.NodeID]string
	Store *storage.Store
	Clock *hlc.Clock // nil for a new one
	// Bucket holds the cluster's cold rows. It is nil if the worker has none.
	Bucket Bucket
	// Certificates turn on mutual TLS between nodes; nil is plaintext.
	Certificates transport.Certificates
	// Timing; zero fields take defaults.
	RTT       time.Duration
	Heartbeat time.Duration
	Election  time.Duration
	// LogBytes and LogEntries bound the growth of a replica's log between truncations, 0 for defaults.
	LogBytes   int64
	LogEntries uint64
	// InFlightBytes bounds the total size of the proposals in flight, 0 for the default.
	InFlightBytes int64
	// Drain is how long a move waits for the readers and writers of the old replica, 0 for the default.
	Drain time.Duration
	// RestAfter is how long a tablet stays parked before it quiesces, 0 for the default. It is parked when it has been
	// idle for a thirtieth of that time.
	RestAfter time.Duration
	// PromiseAfter is how long a tablet must have had no write before its leader makes promises, 0 for the default.
	PromiseAfter time.Duration
	// LongLeaseAfter is how long a tablet must have had no write before its leader takes long read leases, 0 for the default.
	LongLeaseAfter time.Duration
	// BalanceEvery is the mean interval between rounds of the balancer, 0 for the default.
	BalanceEvery time.Duration
	// ScrubBytes is how many bytes per second the scrubber reads in search of corruption: 0 for the default, negative
	// to disable it. Background comparisons read as much again. ScrubEvery, unless 0, overrides the setting scrub_interval.
	ScrubBytes int64
	ScrubEvery time.Duration
	Logger     *slog.Logger // nil for slog.Default
	// Committed, if not nil, is called with the time that each successful proposal of this node took to be applied
	// here.
	Committed func(time.Duration)

	// fork and forkedSpace are Identity.Fork and Identity.Space.
	fork, forkedSpace string
	// aliases are those of the nodes in the identity.
	aliases map[catalog.NodeID]catalog.NodeID
	// defersSyncs is set for a standalone node with NodeConfig.LocalGateways. See replica.mayDefer.
	defersSyncs bool
	// guard, if not nil, checks the data directories of this node and its peers.
	guard *volumeGuard
	// declaredLost, if not nil, is called when a peer reports that a recovery has removed this node.
	declaredLost func(by catalog.NodeID)
	// outdated, if not nil, is called when a peer reports that this build is too old for the cluster.
	outdated func(refusal error)

	files       config.IFS                 // the Raft log's file system; nil for the operating system's
	repair      func(faultPoint)           // fault injection in repairs and moves, for tests
	reshape     func(scheduler.FaultPoint) // fault injection in splits and merges, for tests
	alter       func(*raftpb.Message)      // may change incoming messages, for tests
	surveyEvery time.Duration              // 0 for the default, for tests
	timeout     time.Duration              // of calls without a deadline; 0 for the default, for tests
}

func (c *Config) setDefaults() {
	c.RTT = cmp.Or(c.RTT, defaultRTT)
	c.Heartbeat = cmp.Or(c.Heartbeat, defaultHeartbeat)
	c.Election = cmp.Or(c.Election, defaultElection)
	c.LogBytes = cmp.Or(c.LogBytes, defaultLogBytes)
	c.LogEntries = cmp.Or(c.LogEntries, 10_000)
	c.InFlightBytes = cmp.Or(c.InFlightBytes, defaultInFlight)
	c.Drain = cmp.Or(c.Drain, defaultDrain)
	c.RestAfter = cmp.Or(c.RestAfter, defaultQuiesceAfter)
	c.PromiseAfter = cmp.Or(c.PromiseAfter, defaultPromiseAfter)
	c.LongLeaseAfter = cmp.Or(c.LongLeaseAfter, defaultLongLeaseAfter)
	c.BalanceEvery = cmp.Or(c.BalanceEvery, defaultBalanceEvery)
	c.ScrubBytes = cmp.Or(c.ScrubBytes, defaultScrubBytes)
	c.timeout = cmp.Or(c.timeout, defaultTimeout)
	if c.Clock == nil {
		c.Clock = hlc.NewClock()
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
}

func (c *Config) validate() error {
	switch {
	case c.NodeID == 0:
		return errors.New("consensus config: the node id must not be 0")
	case c.Cluster == "" || c.DataDir == "" || c.RaftAddress == "":
		return errors.New("consensus config: cluster, data directory and Raft address must be set")
	case c.Store == nil:
		return errors.New("consensus config: no store")
	case c.Election < 3*c.Heartbeat || c.Heartbeat < c.RTT:
		return fmt.Errorf("consensus config: election %v must be at least three heartbeats of %v, and those at least the tick %v",
			c.Election, c.Heartbeat, c.RTT)
	case c.LogBytes < 1<<20 || c.InFlightBytes < 4<<20:
		return errors.New("consensus config: at least 1 MiB of log and 4 MiB in flight are needed")
	}
	if _, _, err := net.SplitHostPort(c.RaftAddress); err != nil {
		return fmt.Errorf("consensus config: Raft %w", err)
	}
	return nil
}

// identity is the name that identifies the cluster in a hello.
func (c *Config) identity() string { return transport.Space(c.Cluster, c.ClusterID) }

// space is the name that identifies the cluster in its Raft logs and messages. A fork keeps the original's.
func (c *Config) space() string { return cmp.Or(c.forkedSpace, c.identity()) }

// prepareDir adapts the directory to this release and to this machine's host name, and returns that name.
func (c *Config) prepareDir() (hostname string, err error) {
	if hostname, err = os.Hostname(); err != nil {
		return "", err
	}
	return hostname, raftdir.Prepare(c.DataDir, hostname, transport.NewAddressBook(c.space()).Target(c.NodeID))
}

// raft returns dragonboat's configuration, without a transport or an event listener.
func (c *Config) raft(book *transport.AddressBook) config.NodeHostConfig {
	logDB := config.GetTinyMemLogDBConfig()
	logDB.Shards = logStores
	logDB.KVWriteBufferSize = memtableSize
	logDB.KVMaxWriteBufferNumber = memtables
	// The stores have no block cache, and opening a replica reads several small records.
	logDB.KVBlockSize = 4 << 10
	// Logs of tens of MiB are truncated before a compaction moves them to a deeper level.
	logDB.KVMaxBytesForLevelBase = 256 << 20
	return config.NodeHostConfig{
		DeploymentID:   transport.DeploymentID(c.space()),
		NodeHostID:     book.Target(c.NodeID),
		NodeHostDir:    c.DataDir,
		RTTMillisecond: uint64(c.RTT.Milliseconds()),
		// dragonboat stores this value and sends it as the source of messages, so it must never change.
		RaftAddress:   book.Target(c.NodeID),
		ListenAddress: cmp.Or(c.ListenAddress, c.RaftAddress),
		// A peer that stops reading must not exhaust the sender's memory.
		MaxSendQueueSize:    128 << 20,
		MaxReceiveQueueSize: 128 << 20,
		Expert: config.ExpertConfig{
			LogDB: logDB, FS: c.files,
			Engine: config.EngineConfig{
				ExecShards: execShards, CommitShards: execShards, ApplyShards: execShards,
				SnapshotShards: 8, CloseShards: 4,
			},
		},
	}
}

// Certificates provides the TLS configuration between nodes. See
// [transport.Certificates].
type Certificates = transport.Certificates
