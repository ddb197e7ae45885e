package follow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"

	"github.com/cenkalti/backoff/v5"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backup"
	"skein/cmd/skein/internal/backupstore"
	"skein/cmd/skein/internal/ops"
	"skein/internal/cli/client"
)

const (
	// stopTimeout bounds the last rounds. Kubernetes waits 30 s before it kills a process.
	stopTimeout = 20 * time.Second
	// stopRetry is how long they may keep failing, as they do when the cluster stops too.
	stopRetry = 5 * time.Second
	// repeatErrorEvery is how often the log repeats an error that stays the same.
	repeatErrorEvery = time.Minute
)

// Options configure a follower.
type Options struct {
	// Backup has the location, and what applies to base backups and pruning. Its Dial and Out are ignored.
	Backup backup.Options
	// Gateways are addresses of one cluster.
	Gateways []string
	// Dial and Log must be safe for concurrent use.
	Dial func(address string) (*client.Client, error)
	Log  func(line string)
	// Interval is the time from one poll to the next, and BaseEvery that from one base backup to the next.
	Interval, BaseEvery time.Duration
	// VerifyEvery is the longest pause between two verifications of the kept files.
	VerifyEvery time.Duration
	// NewBase asks for one base backup before the next is due.
	NewBase bool
	// Metrics is the address that serves them, or "".
	Metrics string
}

// fatal is an error that waiting cannot mend.
type fatal struct{ error }

func (e fatal) Unwrap() error { return e.error }

// follower is the state of the goroutine that runs the rounds.
type follower struct {
	Options
	metrics     *metrics
	source      *source
	store       *backupstore.Store
	chain       chain
	maintenance maintenance
	verdict     verdict

	round *round // nil until the cluster has sent the catalog at the log's end
	// outlook is nil unless a read of the round has kept failing.
	outlook *outlook
	// unsure is a record whose append has failed, but may have taken effect.
	unsure *archive.Record
	voided int // rounds in a row that ended with errMoved
	// step bounds the interval of a poll, so that a follower that is behind commits its progress.
	step time.Duration
	// behindSince is when polls stopped reaching the present, and failingSince when the pending reads first failed.
	behindSince, failingSince time.Time
	// ready says that the chain has had a base backup, and that the log has announced it.
	ready bool
	// recovered asks for a record that reaches the present, so that the moments of an outage can be restored as soon as it is over.
	recovered bool
	// stopping is set by the signal. goal is then the first present moment that was polled.
	stopping bool
	goal     int64
}

// Run follows a cluster until ctx ends, and then archives up to that time. It outlasts any outage that begins after
// its start.
func Run(ctx context.Context, o Options) error {
	f := &follower{Options: o, metrics: newMetrics()}
	f.source = &source{addresses: o.Gateways, dial: o.Dial, calls: gatewayCalls{}, metrics: f.metrics}
	f.Backup.Out, f.Backup.Quiet, f.Backup.Exclude = io.Discard, true, backup.Optional(o.Backup.Exclude)
	if o.Metrics != "" {
		address, stop, err := ops.ServeMetrics(o.Metrics, f.metrics.registry)
		if err != nil {
			return err
		}
		defer stop()
		f.logf("serving metrics on %s", address)
	}
	work, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- f.run(work, ctx, o.Backup.Exclude) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-ended:
		return err
	case <-time.After(stopTimeout): // A call into a hung file system cannot be cancelled. It ends with the process.
		return f.stoppedEarly(fmt.Errorf("the rest has taken more than %s", stopTimeout))
	}
}

func (f *follower) run(ctx, signal context.Context, exclude []backup.Pattern) (err error) {
	defer f.source.close()
	if err := f.patiently(signal, func() error { return nil }); err != nil {
		return err
	}
	f.store, err = f.Backup.OpenStore(true)
	if err != nil {
		return err
	}
	defer f.store.Close()
	if err := f.openChain(ctx, exclude); err != nil {
		return err
	}
	defer f.maintenance.cancel()
	defer f.startVerifier(signal)()
	return f.loop(ctx, signal)
}

// patiently calls check in a session, and repeats that for Backup.Retry while the cluster is unavailable.
// At the start, the cluster may be starting too, but a refusal is final.
func (f *follower) patiently(ctx context.Context, check func() error) error {
	var trouble outage
	for {
		err := f.source.open(ctx)
		if err == nil {
			err = check()
		}
		if err == nil || !client.MayRepeat(err) || trouble.duration() >= f.Backup.Retry {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(f.failed(&trouble, err)):
		}
	}
}

// loop paces the rounds, and retries them.
func (f *follower) loop(ctx, signal context.Context) error {
	var trouble outage
	for stop := signal.Done(); ; {
		if stop != nil && signal.Err() != nil {
			f.stopping, f.chain.stale, stop, trouble = true, true, nil, outage{}
			f.maintenance.cancel()
		}
		began := time.Now()
		again, err := f.advance(ctx)
		pause := f.Interval - time.Since(began)
		switch {
		case errors.As(err, &fatal{}):
			return err
		case err != nil && f.stopping && trouble.duration() >= stopRetry:
			return f.stoppedEarly(err)
		case err != nil:
			pause = f.failed(&trouble, err)
		case f.goal != 0 && f.chain.end() >= f.goal:
			f.logStop()
			return nil
		case again || f.stopping:
			pause = 0
		}
		if err == nil && trouble.pauses != nil {
			trouble, pause, f.recovered = outage{}, 0, true
			f.logf("recovered")
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-stop:
		case <-time.After(pause):
		case outcome := <-f.maintenance.done:
			if err := f.finish(outcome); err != nil {
				return err
			}
		}
	}
}

func (f *follower) logStop() {
	if f.chain.tail.NeedsBase {
		f.logf("stopped before the base backup was complete; the next start goes on with it")
	} else {
		f.logf("stopped; archived up to %s", archive.FormatMoment(f.chain.end()))
	}
}

func (f *follower) stoppedEarly(cause error) error {
	if complete := f.metrics.complete.Load(); complete != 0 {
		return fmt.Errorf("stopped, but archived only up to %s: %v", archive.FormatMoment(complete), cause)
	}
	return fmt.Errorf("stopped before any moment was complete: %v", cause)
}

// varying matches the words that differ between repeats of an error, such as ports and the names of new files.
var varying = regexp.MustCompile(`\S*\d\S*`)

// outage is a series of failed attempts.
type outage struct {
	pauses        *backoff.ExponentialBackOff // nil before the first
	began, logged time.Time
	message       string
}

func (o *outage) duration() time.Duration {
	if o.pauses == nil {
		return 0
	}
	return time.Since(o.began)
}

// failed reports an attempt's error, and returns the pause before the next one.
func (f *follower) failed(o *outage, err error) time.Duration {
	if o.pauses == nil {
		o.pauses, o.began = backoff.NewExponentialBackOff(), time.Now()
		o.pauses.InitialInterval, o.pauses.MaxInterval = 50*time.Millisecond, 3*time.Second
	}
	f.metrics.errors.Inc()
	if message := varying.ReplaceAllString(err.Error(), ""); message != o.message || time.Since(o.logged) >= repeatErrorEvery {
		o.message, o.logged = message, time.Now()
		f.logf("retrying: %v", err)
	}
	f.source.close()
	f.chain.stale = true
	return o.pauses.NextBackOff()
}

func (f *follower) logf(format string, args ...any) { f.Log(fmt.Sprintf(format, args...)) }
