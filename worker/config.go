package worker

import (
	"log/slog"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"skein/exec"
	"skein/flightproto"
	"skein/internal/base/cpusched"
	"skein/internal/files/store"
)

// Config configures a Server. A zero limit selects the default in its comment.
type Config struct {
	Node   Node         // the consensus node, owned by the caller
	Logger *slog.Logger // default: slog.Default()
	// Registerer receives the worker's metrics; nil for none.
	Registerer prometheus.Registerer

	Version string // the program's version, reported in the status

	// Files are those that SQL may read and write; nil for none.
	Files *store.Store

	// Scheduler orders the queries and writes; nil for that of the process.
	Scheduler *cpusched.Scheduler

	// Authority verifies the envelopes of requests, and signs requests to other workers. If it is nil, every request
	// that is not oversized is accepted.
	Authority *flightproto.Authority

	MaxFragments     int           // registered at once, default 1,024
	Parallelism      int           // goroutines per pipeline, default GOMAXPROCS
	MemoryBytes      int64         // of all queries, default 2 GiB
	QueryMemoryBytes int64         // of one query, default MemoryBytes
	QueryCacheBytes  int64         // of the partial aggregates that repeated queries reuse, default none
	SpillDir         string        // directory for spill files; if empty, operators fail when memory runs out
	SpillLimit       uint64        // bytes on disk of one fragment for each tablet, default 80 % of the free space
	ProcessMemory    *exec.Budget  // shared with a gateway in the same process, or nil
	DefaultLease     time.Duration // of queries that ask for none, default 10 min
	MaxLease         time.Duration // default 24 h
	SweepInterval    time.Duration // of the lease check, default 1 s
	MetadataWait     time.Duration // for plans with newer metadata, default 5 s
	JoinKeyWait      time.Duration // minimum wait of producers for a join's last keys, default 1 s
	MaxPlans         int           // cached plans, default 4,096
	PlanBytes        int64         // approximate size of all cached plans, default 64 MiB

	MaxWrites       int           // uploads and writing fragments at once, default 256
	EncodeWorkers   int           // segments encoded at once, default GOMAXPROCS
	StageInFlight   int           // proposals per stream, default 4
	WriteBytes      int64         // rows and segments of all writes, default 512 MiB
	InlineBytes     int           // largest segment that is sent inside its Commit entry, default 1 MiB
	ReadDoubtWait   time.Duration // a reader's wait for an in-doubt transaction, default 10 s
	ResolveAfter    time.Duration // age at which a prepared transaction is resolved, default 5 s
	ResolveInterval time.Duration // between the resolver's rounds, default 1 s
	StagedIdle      time.Duration // idle time until staged rows are dropped, default 10 min
	StagedAlone     time.Duration // the same without heartbeats from the coordinator, default 30 s

	// DialOptions are for connections to other workers.
	DialOptions []grpc.DialOption
	// Now is the wall clock, for tests.
	Now func() time.Time
	// CPUTime replaces the CPU clock of the process, for tests.
	CPUTime func() time.Duration
	// MemoryUse replaces the measurement of the process's memory, for tests.
	MemoryUse func() int64
}

func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.CPUTime == nil {
		c.CPUTime = processCPUTime
	}
	if c.MemoryUse == nil {
		c.MemoryUse = processMemory
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	setDefault(&c.MaxFragments, 1024)
	setDefault(&c.Parallelism, runtime.GOMAXPROCS(0))
	setDefault(&c.MemoryBytes, 2<<30)
	setDefault(&c.QueryMemoryBytes, c.MemoryBytes)
	setDefault(&c.DefaultLease, 10*time.Minute)
	setDefault(&c.MaxLease, 24*time.Hour)
	setDefault(&c.SweepInterval, time.Second)
	setDefault(&c.MetadataWait, 5*time.Second)
	// A build side that takes longer is not worth waiting for: its join has enough work, and the producers could save
	// at most their own running time.
	setDefault(&c.JoinKeyWait, time.Second)
	setDefault(&c.MaxPlans, 4096)
	setDefault(&c.PlanBytes, 64<<20)
	setDefault(&c.MaxWrites, 256)
	setDefault(&c.EncodeWorkers, runtime.GOMAXPROCS(0))
	setDefault(&c.StageInFlight, 4)
	setDefault(&c.WriteBytes, 512<<20)
	setDefault(&c.InlineBytes, 1<<20)
	setDefault(&c.ReadDoubtWait, 10*time.Second)
	setDefault(&c.ResolveAfter, 5*time.Second)
	setDefault(&c.ResolveInterval, time.Second)
	setDefault(&c.StagedIdle, 10*time.Minute)
	setDefault(&c.StagedAlone, 30*time.Second)
	return c
}

func setDefault[T int | int64 | time.Duration](v *T, to T) {
	if *v <= 0 {
		*v = to
	}
}
