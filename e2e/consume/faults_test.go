//go:build unix

package consume

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
	"skein/internal/testing/faultproxy"
	"skein/internal/testing/testtier"
)

var (
	seed   = flag.Uint64("seed", 1, "seed of TestRandomFaults")
	rounds = flag.Int("rounds", 3, "how often TestRandomFaults injects each fault")
)

// These texts identify the calls of a consumer's transaction.
const (
	beginCall   = "SET CONSTRAINTS"
	ingestCall  = "CommandStatementIngest"
	offsetsCall = "v.new_offset"
	commitCall  = "COMMIT"
)

// proxy puts a proxy before Skein, and returns its address.
func (r *rig) proxy() (*faultproxy.Proxy, string) {
	address := harness.FreePorts(r.t, 1)[0]
	p, err := faultproxy.New(harness.ListenAt(r.t, address), r.addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	harness.NoError(r.t, err)
	r.t.Cleanup(func() { _ = p.Close() })
	return p, address
}

// executes matches the execution of the next statement with a text.
func executes(text string) func(string, []byte) bool {
	prepared := false
	return func(method string, request []byte) bool {
		prepared = prepared || bytes.Contains(request, []byte(text))
		return prepared && strings.HasSuffix(method, "DoPut")
	}
}

// hold runs cause, holds back the next call with a text, and runs meanwhile before it lets the call pass.
func (r *rig) hold(p *faultproxy.Proxy, text string, cause, meanwhile func()) {
	reached, released, matches := make(chan struct{}), make(chan struct{}), executes(text)
	defer close(released)
	wait := sync.OnceFunc(func() { close(reached); <-released })
	p.Arm(&faultproxy.Fault{Kind: faultproxy.Delay, Place: faultproxy.Request, Match: func(method string, request []byte) bool {
		found := matches(method, request)
		if found {
			wait()
		}
		return found
	}})
	cause()
	select {
	case <-reached:
		meanwhile()
	case <-harness.Context(r.t).Done():
		r.t.Fatalf("no call has %q", text)
	}
}

func (r *rig) signal(p *harness.Process, s syscall.Signal) {
	harness.NoError(r.t, p.Cmd.Process.Signal(s))
}

// A consumer in another group stands for one that has not noticed a rebalance.
func TestLateWriterIsFenced(t *testing.T) {
	r := start(t, 2, plainTable)
	p, address := r.proxy()
	late := r.catchUp("--addr", address)
	r.hold(p, ingestCall, func() { r.sendIDs(10) }, func() { r.catchUp("--group", "other").Stop() })
	r.consumer = late
	r.sendIDs(10)
	r.awaitIDs()
}

// Rows must not commit by themselves when a restart has ended their transaction.
func TestRestartWithinTransaction(t *testing.T) {
	r := start(t, 1, plainTable)
	p, address := r.proxy()
	r.catchUp("--addr", address)
	for _, call := range []string{ingestCall, offsetsCall, commitCall} {
		r.hold(p, call, func() { r.sendIDs(10) }, func() {
			r.server.Kill()
			r.startSkein()
		})
		r.await("SELECT next_offset FROM skein_offsets_t", fmt.Sprint(r.sent))
		r.awaitIDs()
	}
}

// workload produces random records, and knows their effect.
type workload struct {
	*rig
	random  *rand.Rand
	upsert  bool
	rows    map[int]int
	rejects int
}

func (w *workload) send() {
	var records []*kgo.Record
	for i := range 100 + w.random.IntN(200) {
		w.sent++
		id := w.sent
		if w.upsert {
			id = w.random.IntN(50)*w.partitions + w.sent%w.partitions
		}
		record := &kgo.Record{Partition: int32(id % w.partitions), Key: fmt.Append(nil, id)}
		switch choice := w.random.IntN(100); {
		case i < w.partitions: // Every consumer then ingests a reject.
			record.Value, w.rejects = []byte("{"), w.rejects+1
		case choice == 0:
			record.Key = fmt.Append(nil, -w.sent)
			record.Value, w.rejects = fmt.Appendf(nil, `{"id":%d,"n":-1}`, -w.sent), w.rejects+1
		case choice == 1: // A later upsert in its batch may supersede it, so check does not count it.
			record.Value = fmt.Appendf(nil, `{"id":%d,"n":0}`, id)
		case choice < 20 && w.upsert:
			delete(w.rows, id)
		default:
			record.Value, w.rows[id] = fmt.Appendf(nil, `{"id":%d,"n":%d}`, id, w.sent), w.sent
		}
		records = append(records, record)
	}
	w.produce(records...)
}

func (w *workload) check() {
	w.t.Helper()
	w.await("SELECT sum(next_offset) FROM skein_offsets_t", fmt.Sprint(w.sent))
	sum := 0
	for id, n := range w.rows {
		sum += (id + 1) * n
	}
	harness.ExpectRows(w.t, w.skein, "SELECT count(*), sum((id + 1) * n) FROM t", fmt.Sprintf("%d,%d", len(w.rows), sum))
	harness.ExpectRows(w.t, w.skein, `SELECT count(*), count(DISTINCT record_offset * 10 + partition) FROM t_rejects
		WHERE convert_from(value, 'UTF8') NOT LIKE '%:0}'`, fmt.Sprintf("%d,%[1]d", w.rejects))
}

func TestRandomFaults(t *testing.T) {
	t.Parallel()
	for name, key := range map[string]string{"append": "", "upsert": "PRIMARY KEY"} {
		t.Run(name, func(t *testing.T) {
			r := start(t, 4, "CREATE TABLE t (id bigint "+key+", n bigint CHECK (n > 0))")
			injectFaults(&workload{rig: r, random: rand.New(rand.NewPCG(*seed, uint64(len(key)))), upsert: key != "", rows: map[int]int{}})
		})
	}
}

// injectFaults runs two consumers, and hits one of them or a server within a transaction.
func injectFaults(w *workload) {
	p, address := w.proxy()
	mode := fmt.Sprint("--upsert=", w.upsert)
	victim, other := w.consume(mode, "--addr", address), w.consume(mode)
	calls, n := []string{beginCall, offsetsCall, commitCall}, *rounds
	if testtier.Reduced(w.t) {
		calls, n = calls[:1], 1 // Later calls leave locks until a timeout.
	}
	within := func(f func()) { w.hold(p, calls[w.random.IntN(len(calls))], w.send, f) }
	faults := []func(){
		func() {
			within(victim.Kill)
			victim, w.consumer = w.consume(mode, "--addr", address), other
		},
		func() {
			within(func() { w.signal(victim, syscall.SIGSTOP) })
			defer w.signal(victim, syscall.SIGCONT)
			w.send()
			w.check()
		},
		func() {
			within(w.server.Kill)
			w.startSkein()
		},
		func() { within(w.kafka.ShufflePartitionLeaders) },
		func() { w.loseCommit(p, faultproxy.Request) },
		func() { w.loseCommit(p, faultproxy.Response) },
	}
	for _, i := range w.random.Perm(n * len(faults)) {
		w.t.Logf("seed %d, fault %d", *seed, i%len(faults))
		faults[i%len(faults)]()
		w.send()
		w.check()
		w.expectRunning(victim)
	}
	victim.Stop()
	other.Stop()
	w.check()
}

// loseCommit loses a COMMIT, or its answer.
func (w *workload) loseCommit(p *faultproxy.Proxy, place faultproxy.Place) {
	before := p.Fired()
	p.Arm(&faultproxy.Fault{Kind: faultproxy.Reset, Place: place, Match: executes(commitCall)})
	harness.Eventually(w.t, "the loss of a commit", func(context.Context) error {
		if p.Fired() > before {
			return nil
		}
		w.send()
		w.check()
		return errors.New("none yet")
	})
}
