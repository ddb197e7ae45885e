package queryhistory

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

	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/tablewrite"
	"skein/internal/base/batchsize"
	"skein/internal/base/compat"
	"skein/internal/base/usage"
	"skein/internal/metastore"
)

const (
	// tick is how often a Recorder checks whether a batch is due.
	tick = 500 * time.Millisecond
	// flushTimeout limits a flush in the background, and foregroundTimeout a flush that a reader or a shutdown waits
	// for.
	flushTimeout, foregroundTimeout = 30 * time.Second, 2 * time.Second
	// writeBytes bounds one write, roughly.
	writeBytes = 1 << 20
)

// Config holds the dependencies of a Recorder.
type Config struct {
	Cluster *cluster.Client
	Writes  *tablewrite.Client
	Logger  *slog.Logger
}

// Recorder is one gateway's part of the history. It is safe for concurrent use.
type Recorder struct {
	Config

	mu     sync.Mutex
	buffer buffer
	meta   *metastore.MetaSnapshot // the source of buffer.policy
	// incomplete has the Meters of the statements that wait for reports of workers. Each channel is closed when its statement
	// is in the buffer.
	incomplete map[*usage.Meter]chan struct{}
	// halfFull gets a value when the buffer becomes half full.
	halfFull chan struct{}

	// flushing is a semaphore that guards unwritten and failing.
	flushing  chan struct{}
	unwritten batch // what is left of the last batch
	failing   bool

	dropped  map[drop]prometheus.Counter
	failures prometheus.Counter
}

// New returns a Recorder, which writes nothing in the background until Run.
func New(cfg Config) *Recorder {
	r := &Recorder{
		Config: cfg, buffer: newBuffer(), halfFull: make(chan struct{}, 1), flushing: make(chan struct{}, 1), dropped: map[drop]prometheus.Counter{},
		incomplete: map[*usage.Meter]chan struct{}{},
		failures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skein_gateway_history_write_failures_total", Help: "Failed attempts to write a batch of the query history.",
		}),
	}
	for _, reason := range []drop{dropRate, dropBuffer} {
		r.dropped[reason] = prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skein_gateway_history_dropped_total", Help: "Statements that count in the totals but are not in the query history, by reason: rate or buffer.",
			ConstLabels: prometheus.Labels{"reason": string(reason)},
		})
	}
	return r
}

// Collectors returns the metrics.
func (r *Recorder) Collectors() []prometheus.Collector {
	return []prometheus.Collector{r.dropped[dropRate], r.dropped[dropBuffer], r.failures, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "skein_cluster_history_bytes", Help: "Encoded size of one replica of the query history and its totals.",
	}, func() (bytes float64) {
		snap := r.Cluster.Current()
		for _, t := range snap.Meta.Internal {
			bytes += float64(snap.TableSize(t.ID).Bytes)
		}
		return bytes
	})}
}

// Record adds a statement, with its whole text, once its Meter is complete.
func (r *Recorder) Record(s coordinator.EndedStatement) {
	if s.Meter.Complete() {
		r.add(s)
	} else {
		r.addLater(s)
	}
}

func (r *Recorder) addLater(s coordinator.EndedStatement) {
	added := make(chan struct{})
	r.mu.Lock()
	r.incomplete[s.Meter] = added
	r.mu.Unlock()
	s.Meter.WhenComplete(func() {
		r.add(s)
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.incomplete, s.Meter)
		close(added)
	})
}

// awaitIncomplete waits until the statements that have been recorded so far are in the buffer, or ctx ends.
func (r *Recorder) awaitIncomplete(ctx context.Context) {
	r.mu.Lock()
	waiting := slices.Collect(maps.Values(r.incomplete))
	r.mu.Unlock()
	for _, added := range waiting {
		select {
		case <-added:
		case <-ctx.Done():
		}
	}
}

func (r *Recorder) add(s coordinator.EndedStatement) {
	if r.policy().retention == 0 {
		return
	}
	if s.Error != "" {
		hideFailure(&s)
	}
	hideSetting(&s)
	var tokens [48]token
	of := shapeOf(tokens[:0], expanded(s.Text, s.Prepared))
	s.Text, s.Prepared = clipWithoutSecrets(s.Text), ""
	if s.UserID == 0 { // A custom Config.Identify may leave the id unset.
		user, _ := r.Cluster.Current().Meta.User(s.User)
		s.UserID = user.ID
	}
	key := totalKey{userKey: userKey{s.User, s.UserID}, fingerprint: of.fingerprint()}

	r.mu.Lock()
	wasHalfFull := r.buffer.halfFull()
	reason := r.buffer.add(&s, key, of)
	halfFull := r.buffer.halfFull()
	r.mu.Unlock()
	if reason != "" {
		r.dropped[reason].Inc()
	}
	if halfFull && !wasHalfFull {
		select {
		case r.halfFull <- struct{}{}:
		default:
		}
	}
}

// policy returns the policy of the current metadata, and applies it to the buffer.
func (r *Recorder) policy() policy {
	r.mu.Lock()
	defer r.mu.Unlock()
	if meta := r.Cluster.Current().Meta; meta != r.meta {
		r.meta = meta
		r.buffer.applyPolicy(policy{
			retention: meta.SettingDuration(metastore.SettingQueryHistoryRetention), interval: meta.SettingDuration(metastore.SettingQueryHistoryInterval),
			rate: float64(meta.SettingInt(metastore.SettingQueryHistoryRate)), reset: meta.TotalsReset,
			storesUsage: meta.Compatibility.Open(compat.StatementUsage),
		})
	}
	return r.buffer.policy
}

// Run writes batches until ctx ends.
func (r *Recorder) Run(ctx context.Context) {
	for last := time.Now(); ; {
		interval := r.policy().interval
		select {
		case <-ctx.Done():
			return
		case <-r.halfFull:
		case <-time.After(min(tick, interval)):
			if time.Since(last) < interval {
				continue
			}
		}
		r.flush(ctx, flushTimeout)
		last = time.Now()
	}
}

// Flush writes what has been recorded, unless that takes long. It uses no value of ctx.
func (r *Recorder) Flush(ctx context.Context) {
	r.awaitIncomplete(ctx)
	if ctx.Err() != nil {
		return
	}
	own, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	r.flush(own, foregroundTimeout)
}

// flush writes the rest of the last batch, and then a new one. A failure is counted and logged.
func (r *Recorder) flush(parent context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(parent, timeout)
	defer cancel()
	select {
	case r.flushing <- struct{}{}:
		defer func() { <-r.flushing }()
	case <-ctx.Done():
		return
	}
	if r.policy().retention == 0 {
		r.unwritten, r.failing = batch{}, false
		return
	}
	err := r.writeBatch(ctx)
	if err == nil {
		r.mu.Lock()
		r.unwritten = r.buffer.take(time.Now())
		r.mu.Unlock()
		err = r.writeBatch(ctx)
	}
	switch {
	case parent.Err() != nil:
		return
	case err != nil && !r.failing:
		r.Logger.Warn("the query history cannot be written at present", "err", err)
	case err == nil && r.failing:
		r.Logger.Info("the query history is written again")
	}
	r.failing = err != nil
	if r.failing {
		r.failures.Inc()
	}
}

func (r *Recorder) writeBatch(ctx context.Context) (err error) {
	b := &r.unwritten
	if b.empty() {
		return nil
	}
	if err := r.Cluster.Ready(); err != nil {
		return err
	}
	b.totals, err = write(ctx, r, &totalsLayout, &formerTotalsLayout, b.totals, func(t *total) int { return len(t.text) })
	if err == nil {
		b.listed, err = write(ctx, r, &listedLayout, &formerListedLayout, b.listed, func(s *listed) int { return len(s.Text) + len(s.Error) })
	}
	return err
}

// row is a listed or a total.
type row interface{ storesUsage() bool }

// write stores each row in the current or the former table, which it creates if need be. It returns the rows that may not be stored.
func write[R row](ctx context.Context, r *Recorder, current, former *layout[R], rows []R, textBytes func(*R) int) ([]R, error) {
	for len(rows) > 0 {
		n, l := 0, former
		if rows[0].storesUsage() {
			l = current
		}
		for bytes := 0; n < len(rows) && n < max(batchsize.HeldRows-1, 1) && bytes < writeBytes; n++ { // A write of this size commits in one log entry.
			if rows[n].storesUsage() != rows[0].storesUsage() {
				break
			}
			bytes += rowBytes + textBytes(&rows[n])
		}
		if err := l.store(ctx, r, rows[:n]); err != nil {
			return rows, fmt.Errorf("writing table %s: %w", l.name, err)
		}
		rows = rows[n:]
	}
	return nil, nil
}

func (l *layout[R]) store(ctx context.Context, r *Recorder, rows []R) error {
	table := r.Cluster.Current().Meta.InternalNamed(l.name)
	if table == nil {
		var reply metastore.TableReply
		if err := r.Cluster.Meta(ctx, metastore.CreateInternal{Table: l.definition()}, &reply); err != nil {
			return err
		}
		if table = reply.Table; table == nil {
			return errors.New("the meta group has answered without the table")
		}
		if err := r.Cluster.WaitCreated(ctx, table, reply.Version); err != nil {
			return err
		}
	}
	encoded, err := l.encode(rows)
	if err != nil {
		return err
	}
	w, err := r.Writes.Begin(table, tablewrite.Options{Repeatable: true})
	if err != nil {
		return err
	}
	w.OnConflict = pb.WriteHeader_REPLACE
	if err := w.Write(ctx, encoded); err != nil {
		w.Abort()
		return err
	}
	_, err = w.Commit(ctx)
	return err
}
