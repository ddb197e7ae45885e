package gateway

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"skein/exec"
	"skein/flightproto"
	"skein/gateway/internal/admission"
	"skein/gateway/session"
	"skein/internal/base/hlc"
	"skein/internal/base/rules"
	"skein/internal/files/icebergrest"
	"skein/internal/files/store"
	"skein/internal/metastore"
	"skein/planner"
)

// Config configures a gateway. The zero values of limits stand for defaults.
type Config struct {
	// Workers are the Flight addresses (host:port) of seed workers. The gateway discovers the other workers through the
	// meta group.
	Workers []string
	Logger  *slog.Logger
	// AuditLogger receives logins, definitions, grants and denials; nil is Logger.
	AuditLogger *slog.Logger
	// Registerer receives the gateway's metrics; nil for none.
	Registerer prometheus.Registerer
	// ClusterSecret is the shared secret with which workers and gateways authenticate each other. A worker that has a
	// secret refuses metadata requests without it.
	ClusterSecret string
	// Authenticate admits only users of the cluster. They log in with a password and then send a token, which is valid
	// for TokenLife (8 hours).
	Authenticate bool
	TokenLife    time.Duration
	// SignOn also admits the users of an identity provider; nil for none. It needs Authenticate.
	SignOn *SignOn
	// Identify returns the identity of a call. The default is the authenticated user. Without Authenticate, the default
	// is AnonymousUser, who is a superuser.
	Identify func(context.Context) Identity
	// DialOptions are for connections to workers.
	DialOptions []grpc.DialOption
	// Local has the workers in this process, by address. The gateway calls them directly, without a connection.
	Local map[string]*flightproto.Local
	// Alone promises that the cluster has no other gateway. Changes are then acknowledged
	// without waiting until other gateways would see them.
	Alone bool
	// LocalMeta, if set, returns the metadata of the cluster's only worker, which is in Local. The gateway then shares
	// it instead of reading a copy.
	LocalMeta func() *metastore.MetaSnapshot
	// LocalClock, if set, is the clock of that worker, which the gateway then shares too.
	LocalClock *hlc.Clock
	// Wall replaces the wall clock of the gateway's machine, for tests.
	Wall func() time.Time
	// Embedded promises that every client comes through Server.Lease. Sessions and idle transactions then
	// last as long as their lease, and there are no direct endpoints.
	Embedded bool
	// Files are those that SQL may read and write; nil for none.
	Files *store.Store
	// Catalogs are the Iceberg catalogs whose tables SQL may read and write; nil for none.
	Catalogs *icebergrest.Catalogs
	// Address names the gateway in skein.versions. It must be unique in the cluster. The default is random.
	Address string
	// Version is reported to clients as the server's version.
	Version string
	// StatementTimeout ends statements that run longer; 0 is no limit.
	StatementTimeout time.Duration
	// SlowStatement is the duration from which a statement is logged as slow. With 0, none is.
	SlowStatement time.Duration
	// MaxStatements bounds the statements running at a time (2,048, which is more than Admission lets run and wait).
	MaxStatements int
	// MaxHandles limits the planned queries that await their fetch, and separately the cached prepared statements
	// (10,000). A self-contained handle stays valid after its cache entry is evicted.
	MaxHandles int
	// MaxSessions limits the clients' sessions (10,000), and MaxPrepared the cached prepared statements of each session
	// (1,000).
	MaxSessions int
	MaxPrepared int
	// SessionIdle is how long an unused session is kept (1 hour).
	SessionIdle time.Duration
	// DisconnectGrace is how long a Flight client keeps its locks without a connection (12 seconds). It needs ConnectionOptions.
	DisconnectGrace time.Duration
	// HandleTTL is how long an unused handle is kept (15 minutes).
	HandleTTL time.Duration
	// Memory limits the bytes that the coordinator's operators hold for all queries (1 GiB), and QueryMemory for one
	// query (512 MiB).
	Memory      int64
	QueryMemory int64
	// BroadcastThreshold is the estimated size in bytes up to which a join's input is broadcast to all workers or
	// gathered on the gateway, instead of being repartitioned (8 MiB). An aggregation's groups are gathered up to one
	// row per 128 bytes of this threshold.
	BroadcastThreshold uint64
	// Admission limits the queries that run on the workers concurrently.
	Admission Admission
	// WorkerLease is how long a worker may be unresponsive before the queries with fragments on it are retried
	// elsewhere or fail. The default is 5 seconds while another worker responds, and otherwise 30. A longer lease also
	// makes writes wait that long.
	WorkerLease time.Duration
	// StartTimeout limits the request that starts fragments on a worker (15 seconds). The worker may wait briefly for a
	// metadata version that it does not have yet.
	StartTimeout time.Duration
	// FragmentLease is how long workers keep fragments that nobody pulls or cancels,
	// as when this gateway dies (5 minutes).
	FragmentLease time.Duration
	// DirectLife is how long the tickets of direct endpoints are valid (1 minute).
	DirectLife time.Duration
	// ClosedWorkers means that workers accept connections only from other nodes, so there are no direct endpoints.
	ClosedWorkers bool
	// PlanMemory is the approximate size in bytes of the cache of statements and plans (64 MiB).
	PlanMemory int64
	// SpillDir is where the coordinator's operators spill rows that do not fit in memory. The default is the system's
	// directory for temporary files.
	SpillDir string
	// SpillLimit bounds the bytes that one fragment of this gateway's queries has on
	// disk. With 0, the node that runs the fragment decides.
	SpillLimit uint64
	// ProcessMemory, if not nil, bounds Memory together with that of a worker in the
	// same process.
	ProcessMemory *exec.Budget

	hungAfter    time.Duration    // WorkerLease before its default is applied
	startTimeout time.Duration    // see coordinator.Config.FirstRowsWait
	now          func() time.Time // see cluster.Config.Now; nil is time.Now
	rules        rules.Switches   // the default of the setting disabled_rules
}

func (c *Config) setDefaults() {
	if c.now == nil {
		c.now = time.Now
	}
	if c.SpillDir == "" {
		c.SpillDir = os.TempDir()
	}
	if c.Identify == nil && c.Authenticate {
		c.Identify = authenticated
	}
	if c.Identify == nil {
		c.Identify = anonymous
	}
	if c.TokenLife == 0 {
		c.TokenLife = 8 * time.Hour
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.AuditLogger == nil {
		c.AuditLogger = c.Logger
	}
	if c.MaxStatements == 0 {
		c.MaxStatements = 2048
	}
	if c.MaxHandles == 0 {
		c.MaxHandles = 10_000
	}
	if c.MaxSessions == 0 {
		c.MaxSessions = 10_000
	}
	if c.MaxPrepared == 0 {
		c.MaxPrepared = 1000
	}
	if c.Embedded {
		c.SessionIdle, c.ClosedWorkers = math.MaxInt64, true
	}
	c.DisconnectGrace = cmp.Or(c.DisconnectGrace, 12*time.Second)
	if c.SessionIdle == 0 {
		c.SessionIdle = time.Hour
	}
	if c.HandleTTL == 0 {
		c.HandleTTL = 15 * time.Minute
	}
	if c.Memory == 0 {
		c.Memory = 1 << 30
	}
	if c.QueryMemory == 0 {
		c.QueryMemory = 512 << 20
	}
	c.hungAfter = c.WorkerLease
	if c.WorkerLease == 0 {
		c.WorkerLease = 30 * time.Second
	}
	if c.StartTimeout == 0 {
		c.StartTimeout = 15 * time.Second
	}
	if c.FragmentLease == 0 {
		c.FragmentLease = 5 * time.Minute
	}
	if c.DirectLife == 0 {
		c.DirectLife = time.Minute
	}
	if c.PlanMemory == 0 {
		c.PlanMemory = 64 << 20
	}
}

// sessionDefaults are the settings that a session begins with.
func (c *Config) sessionDefaults() session.Settings {
	settings := session.NewSettings(c.Version, c.StatementTimeout)
	settings.TokenLife, settings.Rules = c.TokenLife, c.rules
	if c.Embedded {
		settings.IdleInTransaction = 0
	}
	return settings
}

// planning returns the planner's options.
func (c *Config) planning() planner.Options {
	o := planner.DefaultOptions()
	o.MaxSpill = c.SpillLimit
	if c.BroadcastThreshold > 0 {
		o.BroadcastThreshold, o.GatheredRows = c.BroadcastThreshold, c.BroadcastThreshold/bytesPerRow
		o.AwaitingRows, o.FrequentRows = min(o.AwaitingRows, max(1, o.GatheredRows)), min(o.FrequentRows, max(1, o.GatheredRows))
	}
	return o
}

// bytesPerRow is the assumed row size that converts a threshold in bytes to one in rows.
const bytesPerRow = planner.DefaultBroadcastThreshold / planner.DefaultGatheredRows

// Admission configures a gateway's admission control. The zero values stand for defaults.
type Admission struct {
	MaxFragments      int           // running fragments of all queries (1,024, or 64 for each worker)
	MaxBytes          uint64        // estimated memory that all running queries hold on the workers (16 GiB)
	MaxQueryFragments int           // of one query (MaxFragments)
	MaxQueryBytes     uint64        // estimated output of one query's fragments (no limit)
	Queue             int           // queries that wait (256)
	Wait              time.Duration // the longest time that a query is queued (30 seconds)
}

// fragmentsPerWorker raises the default limit of a large cluster, where each stage has many fragments.
const fragmentsPerWorker = 64

// One query counts for at most 1/planShare of MaxBytes, so that it never runs alone.
const planShare = 4

// reservedFragments returns the reserve for small queries. A low bound gets a larger share, so that a join still fits.
func reservedFragments(bound, workers int) int { return max(bound/8, min(bound/3, 32), 4, workers) }

func (a Admission) limits(workers func() int) admission.Limits {
	l := admission.Limits{
		Fragments: cmp.Or(a.MaxFragments, 1024), Bytes: cmp.Or(a.MaxBytes, 16<<30), QueryBytes: a.MaxQueryBytes,
		Queue: cmp.Or(a.Queue, 256), Wait: cmp.Or(a.Wait, 30*time.Second),
	}
	l.QueryFragments = min(cmp.Or(a.MaxQueryFragments, l.Fragments), l.Fragments)
	l.PlanBytes = l.Bytes / planShare
	l.Reserve = func(bound int) int { return reservedFragments(bound, workers()) }
	if a.MaxFragments == 0 {
		l.Floor = func() int { return fragmentsPerWorker * workers() }
	}
	return l
}
