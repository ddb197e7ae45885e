package worker

import (
	"fmt"
	"sync/atomic"
	"time"

	"skein/exec"
	"skein/internal/exec/querycache"
	"skein/internal/files/export"
	"skein/internal/files/store"
	"skein/planner"
)

// fragmentConfig holds the fields of Config that the fragmentService reads.
type fragmentConfig struct {
	parallelism      int
	queryMemoryBytes int64
	spillDir         string
	writeFiles       func(exec.Operator, *planner.FileWrite, *exec.Env) (exec.Operator, error)
	spillLimit       uint64
	defaultLease     time.Duration
	maxLease         time.Duration
	sweepInterval    time.Duration
	metadataWait     time.Duration
	joinKeyWait      time.Duration
	files            *store.Store
}

// fragmentService registers and runs the fragments of queries, and serves their
// exchanges. It is safe for concurrent use.
type fragmentService struct {
	serviceEnv
	cfg            fragmentConfig
	resolver       *resolver // resolves the in-doubt transactions that block a scan
	reads          *readService
	registry       *registry
	plans          *plans
	budget         *exec.Budget      // memory of all queries
	fileCache      *store.Cache      // of lake tables, in the memory that queries leave
	queryCache     *querycache.Cache // nil if it is off
	spilled        atomic.Int64      // bytes that operators have spilled
	scannedTablets atomic.Int64      // once for each scan
	readCount      atomic.Int64      // queries and lookups that were asked for
	givenRanges    atomic.Int64      // ranges of rows that scans have left to other replicas
}

func newFragmentService(env serviceEnv, cfg *Config, resolver *resolver) *fragmentService {
	budget := exec.NewBudget("node", cfg.MemoryBytes, cfg.ProcessMemory)
	return &fragmentService{
		serviceEnv: env,
		cfg: fragmentConfig{
			parallelism:      cfg.Parallelism,
			queryMemoryBytes: cfg.QueryMemoryBytes,
			spillDir:         cfg.SpillDir,
			writeFiles:       export.Writer(cfg.Files, fmt.Sprintf("worker %d", cfg.Node.ID()), cfg.Parallelism),
			spillLimit:       cfg.SpillLimit,
			defaultLease:     cfg.DefaultLease,
			maxLease:         cfg.MaxLease,
			sweepInterval:    cfg.SweepInterval,
			metadataWait:     cfg.MetadataWait,
			joinKeyWait:      cfg.JoinKeyWait,
			files:            cfg.Files,
		},
		resolver:   resolver,
		reads:      newReadService(env),
		registry:   newRegistry(cfg.MaxFragments, cfg.Now),
		plans:      newPlans(cfg.MaxPlans, cfg.PlanBytes),
		budget:     budget,
		fileCache:  store.NewCache(budget),
		queryCache: querycache.New(cfg.QueryCacheBytes),
	}
}

func convertIDs[To, From ~uint64](ids []From) (out []To) {
	for _, id := range ids {
		out = append(out, To(id))
	}
	return out
}
