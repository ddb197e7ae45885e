package expiry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/metastore/jobs"
	"skein/internal/proto/staging"
	"skein/planner"
	"skein/sqlstate"
)

const (
	// tick is how often a Driver looks at its copy of the metadata.
	tick = 500 * time.Millisecond
	// maxPasses bounds the tables that a gateway works on at a time.
	maxPasses = 4
	// maxErrorText bounds the characters of an error in the job.
	maxErrorText = 500
)

// Config holds the dependencies of a Driver.
type Config struct {
	Cluster      *cluster.Client
	Transactions *txn.Manager
	Query        constraint.QueryFunc
	Rows         prometheus.Counter     // counts removed rows
	Passes       *prometheus.CounterVec // counts passes by their result
	Logger       *slog.Logger
	// Needed returns conditions over all columns of a table. A row that meets one must not expire yet.
	Needed func(context.Context, *catalog.Table) ([]planner.Expr, error)
	// Boundaries returns the first open period of each rollup of a table. While one is zero, no row expires.
	Boundaries func(context.Context, *catalog.Table) (map[catalog.TableID]time.Time, error)
}

// Driver starts the passes of one gateway.
type Driver struct {
	Config

	mu        sync.Mutex
	schedules map[catalog.TableID]*schedule
	running   int
}

// New returns a Driver, which does nothing until Run.
func New(cfg Config) *Driver {
	for _, result := range []string{"done", "interrupted", "failed"} {
		cfg.Passes.WithLabelValues(result)
	}
	return &Driver{Config: cfg, schedules: map[catalog.TableID]*schedule{}}
}

// Run removes expired rows until ctx ends. It returns when its passes have ended.
func (d *Driver) Run(ctx context.Context) {
	var passes sync.WaitGroup
	defer passes.Wait()
	for retry.Sleep(ctx, tick); ctx.Err() == nil; retry.Sleep(ctx, tick) {
		for _, t := range d.take(d.Cluster.Current()) {
			passes.Go(func() { d.drive(ctx, t) })
		}
	}
}

// now returns the time by which rows expire.
func (d *Driver) now() time.Time { return d.Cluster.Clock.Expiry() }

// maxJobLead is more than the times of two gateways differ.
const maxJobLead = 10 * time.Second

// takeOverTime returns the time in milliseconds with which a pass asks for a table's job. If a clock that has since been set
// back has updated the job, that is the end of the job's lease or pause. No row would expire until then otherwise.
func takeOverTime(job *metastore.Job, now time.Time) int64 {
	if job == nil || job.UpdatedUnixMS <= now.Add(maxJobLead).UnixMilli() {
		return now.UnixMilli()
	}
	e, _ := job.Expiry()
	return max(e.UntilUnixMS, job.UpdatedUnixMS+jobs.ExpiryPause.Milliseconds())
}

// take returns the tables whose passes begin now, and marks them as running. Those that have
// waited longest come first.
func (d *Driver) take(snap *cluster.Snapshot) (due []*catalog.Table) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now, jobOf := d.now(), map[catalog.TableID]*metastore.Job{}
	if _, known := d.Cluster.Clock.Agreed(); !known {
		return nil
	}
	tables := append(metastore.TablesWith(snap.Meta, metastore.HasTTL), snap.Meta.Internal...)
	for i := range snap.Meta.Jobs {
		if j := &snap.Meta.Jobs[i]; j.Kind == jobs.JobExpiry {
			if t := metastore.VisibleTable(snap.Meta, j.Table); t != nil && t.TTL == nil && jobOf[t.ID] == nil {
				tables = append(tables, t) // Its job may have to end.
			}
			jobOf[j.Table] = j
		}
	}
	sizes := map[catalog.TableID]size{}
	for _, t := range tables {
		job := jobOf[t.ID]
		if t.TTL == nil && (job == nil || job.State != metastore.JobRunning) || staging.IsSchema(t.Schema) { // A restore counts its rows.
			continue
		}
		sizes[t.ID] = size{}
		s := d.schedules[t.ID]
		if s == nil || s.version != t.Version && !s.running {
			s = &schedule{version: t.Version}
			d.schedules[t.ID] = s
		}
		if t.Lock != nil || job != nil && !job.AdmitsPass(t.Version, takeOverTime(job, now)) {
			continue
		}
		mayExpire := false
		if t.TTL != nil {
			sizes[t.ID], mayExpire = survey(t, snap.NewestStatus, now)
		}
		if (mayExpire || s.needsCleanup(job)) && s.due(now, sizes[t.ID]) {
			due = append(due, t)
		}
	}
	maps.DeleteFunc(d.schedules, func(id catalog.TableID, s *schedule) bool { _, ok := sizes[id]; return !ok && !s.running })
	slices.SortStableFunc(due, func(a, b *catalog.Table) int { return d.schedules[a.ID].next.Compare(d.schedules[b.ID].next) })
	due = due[:min(len(due), maxPasses-d.running)]
	for _, t := range due {
		s := d.schedules[t.ID]
		s.running, s.size = true, sizes[t.ID]
		s.began = takeOverTime(jobOf[t.ID], now)
		if job := jobOf[t.ID]; job != nil {
			s.seen = job.UpdatedUnixMS
		}
		d.running++
	}
	return due
}

// drive runs one pass over a table, if the table's job admits it.
func (d *Driver) drive(ctx context.Context, t *catalog.Table) {
	p := &pass{Driver: d, id: cluster.NewID(), table: t}
	d.mu.Lock()
	began := d.schedules[t.ID].began
	d.mu.Unlock()
	err := p.report(ctx, jobs.ReportExpiry{Step: jobs.ExpiryBegins, AtUnixMS: began})
	if err != nil {
		d.Logger.Debug("a pass of expiry did not begin", "table", t.QualifiedName(), "err", err)
		d.finish(t, outcome{failed: !errors.Is(err, errRefused)})
		return
	}
	if began > d.now().Add(maxJobLead).UnixMilli() { // The other gateways would take the job over in the same way.
		err = p.renew(ctx)
	}
	if err == nil {
		err = p.run(ctx)
	}
	end, result := jobs.ReportExpiry{Step: jobs.ExpiryEnds}, "done"
	switch {
	case err == nil:
	case ctx.Err() != nil || interrupts(err):
		result = "interrupted"
		d.Logger.Debug("a pass of expiry was interrupted", "table", t.QualifiedName(), "err", err)
	default:
		result, end.Error = "failed", fmt.Sprintf("%.*s", maxErrorText, err.Error())
		d.Logger.Warn("a pass of expiry has failed, and will be repeated", "table", t.QualifiedName(), "err", err)
	}
	if !metastore.IsInternal(t.ID) {
		d.Passes.WithLabelValues(result).Inc()
	}
	end.RestMS = d.finish(t, outcome{failed: err != nil, quiet: p.quiet, found: p.found, removed: p.removed.Load(), scanTime: p.scanTime}).Milliseconds()
	if err := p.report(context.WithoutCancel(ctx), end); err != nil { // The lease ends the pass instead.
		d.Logger.Debug("the end of a pass of expiry was not recorded", "table", t.QualifiedName(), "err", err)
	}
}

// interrupts reports whether an error comes from other work on the table, such as a split, an
// ALTER TABLE or a DROP TABLE.
func interrupts(err error) bool {
	code := sqlstate.CodeOf(err)
	return errors.Is(err, errRefused) || retry.NeedsReplan(err) || code == sqlstate.SerializationFailure || code == sqlstate.UndefinedTable
}

// finish plans a table's next pass, and returns the least time until then.
func (d *Driver) finish(t *catalog.Table, o outcome) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.running--
	return d.schedules[t.ID].after(d.now(), t.TTL, o)
}
