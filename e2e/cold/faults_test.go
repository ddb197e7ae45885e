//go:build unix

package cold

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

var (
	seed       = flag.Uint64("seed", 1, "chooses the statements and the faults")
	faultCount = flag.Int("faults", 12, "how many faults to inject without -short")
)

// action is what happens to the sender of a request.
type action string

const (
	pause      action = "a pause"
	kill       action = "a kill"
	loseVolume action = "a lost volume"
	disconnect action = "a closed connection"
)

// moment is the time of a fault, relative to the effect of the request.
type moment string

const (
	before moment = "before"  // The request takes effect when the fault ends.
	after  moment = "after"   // The answer is late or lost.
	never  moment = "without" // The request is lost.
)

type fault struct {
	action action
	moment moment
	kind   requestKind
	lasts  time.Duration
}

func (f fault) String() string {
	return fmt.Sprintf("%s %s %s, for %v", f.action, f.moment, f.kind, f.lasts)
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// planFaults goes through the actions and the kinds of requests in a random order, so that a few faults have many of them.
func planFaults(r *rand.Rand, count int, actions []action, lengths ...time.Duration) (plan []fault) {
	kinds := []requestKind{upload, upload, upload, download, download, deletion, marker, notice, listing}
	r.Shuffle(len(actions), func(i, j int) { actions[i], actions[j] = actions[j], actions[i] })
	r.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	for i := range count {
		plan = append(plan, fault{actions[i%len(actions)], pick(r, before, before, after, after, never), kinds[i%len(kinds)], pick(r, lengths...)})
	}
	return plan
}

// inject waits for a request, strikes its sender, and returns when all workers are back.
func (c *cluster) inject(ctx context.Context, f fault) {
	held := c.await(ctx, c.proxy.catch(f.kind), f.kind)
	c.T.Logf("FAULT of worker %d: %v (%s)", held.worker, f, held.text)
	if f.moment == after {
		held.forward()
	}
	process := c.Workers[held.worker].Cmd.Process
	switch f.action {
	case pause:
		harness.NoError(c.T, process.Signal(syscall.SIGSTOP))
	case kill, loseVolume:
		c.kill(held.worker)
	}
	sleep(ctx, f.lasts)
	switch f.action {
	case loseVolume:
		c.erase(held.worker)
		fallthrough
	case kill: // The request of the former process arrives beside those of the new one.
		c.StartWorker(held.worker)
		c.AwaitWorker(held.worker)
	}
	if f.moment == before {
		held.forward()
	}
	if f.action == pause && f.moment != never {
		held.answer()
	} else {
		held.drop()
	}
	if f.action == pause {
		harness.NoError(c.T, process.Signal(syscall.SIGCONT))
	}
	c.awaitWorkers()
}

func (c *cluster) await(ctx context.Context, caught <-chan *heldRequest, kind requestKind) (held *heldRequest) {
	c.T.Helper()
	select {
	case held = <-caught:
	case <-ctx.Done():
		c.T.Fatal(context.Cause(ctx))
	case <-time.After(stepTimeout):
		c.T.Fatalf("no worker has sent %s", kind)
	}
	return held
}

// beside repeats each of the steps in a goroutine until f has returned. The context of f ends if a step fails.
func (c *cluster) beside(steps []func(context.Context) error, f func(context.Context)) {
	var finished atomic.Bool
	ctx, cancel := context.WithCancel(c.T.Context())
	group, ctx := errgroup.WithContext(ctx)
	defer func() { // f may end the test.
		cancel()
		_ = group.Wait()
	}()
	for _, step := range steps {
		group.Go(func() (err error) {
			for err == nil && ctx.Err() == nil && !finished.Load() {
				err = step(ctx)
				sleep(ctx, 50*time.Millisecond)
			}
			if err != nil && ctx.Err() != context.Canceled {
				c.T.Error(err)
			}
			return err
		})
	}
	f(ctx)
	finished.Store(true)
	if group.Wait() != nil {
		c.T.FailNow()
	}
}

func TestFaultsAroundRequests(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 100))
	reduced := testtier.Reduced(t)
	plan := planFaults(random, 2, []action{pause, kill}, 3*time.Second)
	if !reduced { // The longest fault outlasts the timeout of a read.
		plan = planFaults(random, *faultCount, []action{pause, pause, kill, kill, loseVolume, disconnect, pause}, 100*time.Millisecond, 3*time.Second, 6*time.Second, 12*time.Second)
	}
	t.Logf("seed %d", *seed)
	bucket := s3test.Start(t)
	bucket.PageSize = 20
	c := startCluster(t, 4, bucket.URL, bucket.Keys)
	c.set("split_bytes", "131072") // A span has half of that.
	tables := c.createTables(*seed)
	o := &operator{conn: harness.Dial(t, c.Flight), random: random, logf: t.Logf, done: map[string]int{}}
	steps := []func(context.Context) error{o.step}
	for _, table := range tables {
		steps = append(steps, table.step)
	}
	c.beside(steps, func(ctx context.Context) {
		for _, f := range plan {
			c.inject(ctx, f)
			c.expectIntact()
		}
		if !reduced { // The faults may have spoiled each call of some procedure.
			ctx, cancel := context.WithTimeout(ctx, 3*stepTimeout)
			defer cancel()
			harness.EventuallyIn(ctx, t, "the operator", o.checkAllDone)
		}
	})
	t.Logf("requests: %v, calls: %v", c.proxy.requests(), o.done)
	c.coolAll(tables, true)
	c.expectRows(tables)
	if len(c.expectNoGarbage()) == 0 {
		t.Fatal("the bucket has no objects")
	}
	if !reduced {
		c.loseMajority(tables, pick(random, upload, download, marker))
	}
	c.coolAll(tables, false)
	c.expectRows(tables)
	if left := c.expectNoGarbage(); len(left) > 0 {
		t.Errorf("%v remain", left)
	}
}

// loseMajority loses two replicas of a tablet while its rows move, and recovers the cluster. Those moves may be lost, but no row:
// each replica has applied all writes before.
func (c *cluster) loseMajority(tables []*table, kind requestKind) {
	t := c.T
	c.set("rebalance", "false")
	c.set("split_bytes", "1073741824")
	harness.AwaitAnswer(t, c.admin, "SELECT count(*) FROM skein.jobs WHERE state = 'running'", "0")
	c.expectIntact()
	var lostIDs, survivors []string
	lost := map[int]bool{}
	for _, row := range c.query("SELECT node_id, flight_address FROM skein.replicas JOIN skein.nodes USING (node_id) " +
		"WHERE tablet_id = (SELECT min(tablet_id) FROM skein.tablets WHERE table_name = 'keyed') ORDER BY role <> 'leader', node_id LIMIT 2") {
		id, address, _ := strings.Cut(row, ",")
		lostIDs, lost[slices.Index(c.WorkerFlights, address)] = append(lostIDs, id), true
	}

	c.coolAll(tables[:1], false) // Its objects are garbage now, and will have successors.
	caught := c.proxy.catch(kind)
	for _, table := range tables {
		harness.NoError(t, table.setCooling(harness.Context(t), !table.cools))
	}
	held := c.await(t.Context(), caught, kind)
	t.Logf("FAULT: the nodes %v are lost after %s", lostIDs, held.text)
	held.forward()
	for worker := range c.Workers {
		if c.kill(worker); !lost[worker] {
			survivors = append(survivors, c.Data[worker])
		}
	}
	held.drop()
	out, stderr, code := harness.Command(t, "", slices.Concat([]string{"admin", "recover", "--confirm", "--skip-probe", "--lost", strings.Join(lostIDs, ",")}, survivors)...)
	if code != 0 {
		t.Fatalf("the recovery has failed: %s%s", out, stderr)
	}
	stored := c.objects()
	for worker := range c.Workers {
		if lost[worker] {
			c.erase(worker)
		}
		c.StartWorker(worker)
	}
	c.awaitWorkers()
	c.expectRows(tables)
	c.coolAll(tables, true)
	c.expectIntact()
	c.awaitHealth("bucket_sweep", "warning: Suspended after a recovery")
	if now := c.objects(); slices.ContainsFunc(stored, func(key string) bool { return !slices.Contains(now, key) }) {
		t.Errorf("a suspended sweep has deleted objects: the bucket had %v, and has %v", stored, now)
	}
	c.exec("CALL skein.resume_sweep()")
	c.expectNoGarbage()
}
