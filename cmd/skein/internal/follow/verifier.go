package follow

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backup"
	"skein/internal/base/errtext"
	"skein/internal/metastore"
)

const (
	// The pause after a verification grows with what it has read, so a small archive is checked often and cheaply.
	minVerifyPause = 5 * time.Second
	pausePerFile   = time.Second
	pausePerMiB    = 10 * time.Second
	// failingAfter is the number of failed verifications in a row that the cluster is told of.
	failingAfter = 3
	// maxLoggedDamage bounds the files that the log names for one verification.
	maxLoggedDamage = 10
)

// verdict is what the verifier tells the rounds.
type verdict struct {
	// result is nil until something is known, so that a restart clears no alert.
	result atomic.Pointer[metastore.Verification]
	// broken is a record up to which no base backup can serve later moments.
	broken atomic.Pointer[archive.Header]
	// suspect asks for a survey of the log.
	suspect atomic.Bool
}

// needsBaseAfter reports whether a restore of new moments from a base would meet a lost or cold file.
func (v *verdict) needsBaseAfter(b archive.Base) bool {
	broken := v.broken.Load()
	return broken != nil && broken.Chain == b.Chain && b.Moment <= broken.UpTo
}

// hasDamage reports whether the last verification has found a damaged file.
func (v *verdict) hasDamage() bool {
	result := v.result.Load()
	return result != nil && result.Damaged > 0
}

// verifier reads the kept files again and again, in a goroutine of its own.
type verifier struct {
	scrub   func(context.Context, func(archive.Scrubbed)) (backup.Effort, error)
	longest time.Duration // pause
	verdict *verdict
	metrics *metrics
	logf    func(format string, args ...any)

	damaged, failures int
	logged            map[string]bool // the damage that the last verification has named
}

// startVerifier returns a function that ends the verifier, and waits for it.
func (f *follower) startVerifier(ctx context.Context) (stop func()) {
	v := &verifier{longest: f.VerifyEvery, verdict: &f.verdict, metrics: f.metrics, logf: f.logf}
	v.scrub = func(ctx context.Context, report func(archive.Scrubbed)) (backup.Effort, error) {
		return backup.Scrub(ctx, f.Backup, report)
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for pause := minVerifyPause; ; pause = v.verify(ctx) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(min(pause, v.longest)):
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// verify reads the archive once, and returns the pause that it has earned. Damage counts as soon as it is found,
// and until a whole verification has not found it.
func (v *verifier) verify(ctx context.Context) time.Duration {
	var found archive.Scrubbed
	named := map[string]bool{}
	effort, err := v.scrub(ctx, func(soFar archive.Scrubbed) {
		found = soFar
		v.react(found, named)
	})
	if ctx.Err() != nil {
		return minVerifyPause
	}
	earned := time.Duration(effort.Files+found.Records)*pausePerFile + time.Duration(effort.Bytes>>20)*pausePerMiB
	if err != nil {
		v.metrics.errors.Inc()
		v.logf("verifying the archive has failed: %v", err)
		v.failures++
		if v.failures >= failingAfter {
			v.publish()
		}
		return minVerifyPause<<min(v.failures-1, 10) + earned
	}
	if v.damaged > 0 && len(found.Damage) == 0 {
		v.logf("the kept files are intact again")
	}
	v.damaged, v.failures, v.logged = len(found.Damage), 0, named
	v.publish()
	v.metrics.verified.Store(v.metrics.now())
	return minVerifyPause + earned
}

// react takes what a verification has found so far. It adds the damage that it names to named.
func (v *verifier) react(found archive.Scrubbed, named map[string]bool) {
	for _, err := range found.Damage[:min(len(found.Damage), maxLoggedDamage)] {
		text := errtext.WithoutHint(err)
		if !named[text] && !v.logged[text] {
			v.logf("WARNING: verifying the kept files: %s", text)
		}
		named[text] = true
	}
	if len(found.Damage) > v.damaged {
		v.damaged = len(found.Damage)
		v.publish()
	}
	if found.Broken != nil && v.verdict.broken.Swap(found.Broken) != found.Broken {
		v.logf("a new base is due: the latest moment needs a file that is lost or in cold storage")
	}
	if found.Uncovered {
		v.verdict.suspect.Store(true)
	}
}

func (v *verifier) publish() {
	result := metastore.Verification{Damaged: uint32(v.damaged), Failing: v.failures >= failingAfter}
	v.verdict.result.Store(&result)
	v.metrics.damaged.Set(float64(v.damaged))
}
