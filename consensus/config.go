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
	"skein/consensus/internal/raftdir"
	"skein/consensus/internal/scheduler"
	"skein/consensus/internal/transport"
	"skein/internal/base/hlc"
	"skein/storage"
)

// Defaults of Config.
const (
	// defaultRTT is the tick of all Raft timers. Each costs processor time for every
	// replica, idle ones included.
	defaultRTT = 250 * time.Millisecond
	// defaultHeartbeat and defaultElection are for groups of several replicas:
	// a leader whose disk stalls for a second keeps its lease. Leaders whose process
	// dies are succeeded sooner, see succession.
	defaultHeartbeat = 250 * time.Millisecond
	defaultElection  = 1500 * time.Millisecond
	// defaultLogBytes is how much a replica's log grows between cuts.
	defaultLogBytes = 64 << 20
	// defaultInFlight bounds the bytes of unanswered proposals per host, so that
	// what queues in front of the disk can be written well within an election.
	defaultInFlight = 32 << 20
	// defaultBalanceEvery is the mean interval between rounds of the balancer.
	defaultBalanceEvery = 5 * time.Second
)

// Sizes that the on-disk layout depends on: changing them makes existing
// directories unreadable. Few log stores let tablets share each sync.
const (
	logStores    = 4
	execShards   = 4
	memtableSize = 8 << 20
	memtables    = 3
)

// Config describes a Host.
type Config struct {
	// Cluster names the cluster; nodes of other clusters are not talked to.
	Cluster string
	// ClusterID tells clusters of one name apart, "" for those of early releases.
	ClusterID string
	NodeID    catalog.NodeID
	// DataDir is the host's own directory, exclusively.
	DataDir string
	// RaftAddress is the host:port to listen on and to be reached at.
	RaftAddress string
	// ListenAddress overrides the address to listen on, "" for RaftAddress.
	ListenAddress string
	// Isolated is for the only node of a cluster whose only gateway is in the same process. The host
	// opens no port. Temporary tables then end with the process, and not with their gateway's lease.
	Isolated bool
	// Peers are the Raft addresses of the nodes known from the start. More may
	// be told with Host.SetAddress.
	Peers map[catalog.NodeID]string
	// Told are addresses that count more than those that the metadata has when the
	// host starts.
	Told  map[catalog.NodeID]string
	Store *storage.Store
	Clock *hlc.Clock // nil for a new one
	// Certificates turn on mutual TLS between nodes; nil is plaintext.
	Certificates transport.Certificates
	// Timing; zero fields take defaults.
	RTT       time.Duration
	Heartbeat time.Duration
	Election  time.Duration
	// LogBytes and LogEntries bound a replica's log between cuts, 0 for defaults.
	LogBytes   int64
	LogEntries uint64
	// InFlightBytes bounds the proposals awaiting an answer, 0 for the default.
	InFlightBytes int64
	// Drain is how long the readers and writers of a replica that leaves this node
	// are waited for, 0 for the default.
	Drain time.Duration
	// RestAfter is for how long nobody must have written to a tablet of one replica
	// before the library stops it, 0 for the default. It is parked after a thirtieth of that.
	RestAfter time.Duration
	// BalanceEvery is how often a node looks for replicas and leaderships that should
	// be elsewhere, 0 for the default.
	BalanceEvery time.Duration
	// ScrubBytes per second, 0 for the default, are read in search of damage; a
	// negative rate turns the search off. It begins anew ScrubEvery after its end.
	ScrubBytes int64
	ScrubEvery time.Duration
	Logger     *slog.Logger // nil for slog.Default
	// Committed, if not nil, is told how long each proposal of this node has taken to be applied here.
	Committed func(time.Duration)

	// fork and forkedSpace are Identity.Fork and Identity.Space.
	fork, forkedSpace string
	// guard, if not nil, checks the data directories of this node and its peers.
	guard *volumeGuard
	// declaredLost, if not nil, is told when a peer says that a recovery has removed this node.
	declaredLost func(by catalog.NodeID)
	// outdated, if not nil, is told when a peer says that this build is too old for the cluster.
	outdated func(refusal error)

	files       config.IFS                 // of the Raft log; nil for the operating system's
	repair      func(faultPoint)           // called in the middle of repairs and moves, for tests
	reshape     func(scheduler.FaultPoint) // the same for splits and merges
	alter       func(*raftpb.Message)      // called for messages that come, for tests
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
	c.BalanceEvery = cmp.Or(c.BalanceEvery, defaultBalanceEvery)
	c.ScrubBytes = cmp.Or(c.ScrubBytes, defaultScrubBytes)
	c.timeout = cmp.Or(c.timeout, defaultTimeout)
	c.ScrubEvery = cmp.Or(c.ScrubEvery, defaultScrubEvery)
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

// identity tells the cluster from others in a hello.
func (c *Config) identity() string { return transport.Space(c.Cluster, c.ClusterID) }

// space names the cluster in its Raft logs and messages. That of a fork stays the original's.
func (c *Config) space() string { return cmp.Or(c.forkedSpace, c.identity()) }

// prepareDir makes the directory fit this release and this machine's host name, which it returns.
func (c *Config) prepareDir() (hostname string, err error) {
	if hostname, err = os.Hostname(); err != nil {
		return "", err
	}
	return hostname, raftdir.Prepare(c.DataDir, hostname, transport.NewAddressBook(c.space()).Target(c.NodeID))
}

// raft is the configuration of the Raft library, without a transport and an event listener.
func (c *Config) raft(book *transport.AddressBook) config.NodeHostConfig {
	logDB := config.GetTinyMemLogDBConfig()
	logDB.Shards = logStores
	logDB.KVWriteBufferSize = memtableSize
	logDB.KVMaxWriteBufferNumber = memtables
	// Levels sized for logs of tens of MiB, which are cut before they sink.
	logDB.KVMaxBytesForLevelBase = 256 << 20
	return config.NodeHostConfig{
		DeploymentID:   transport.DeploymentID(c.space()),
		NodeHostID:     book.Target(c.NodeID),
		NodeHostDir:    c.DataDir,
		RTTMillisecond: uint64(c.RTT.Milliseconds()),
		// The library stores this value and sends it as the source of messages, so it must not change.
		RaftAddress:   book.Target(c.NodeID),
		ListenAddress: cmp.Or(c.ListenAddress, c.RaftAddress),
		// A peer that stops reading must not take the sender's memory.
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
