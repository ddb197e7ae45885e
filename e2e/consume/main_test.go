// Package consume tests `skein consume` against kfake, a Kafka in the test's process.
package consume

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const topic = "events"

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// rig is a topic, and a database for its table t.
type rig struct {
	t          *testing.T
	kafka      *kfake.Cluster
	producer   *kgo.Client
	admin      *kadm.Client
	partitions int
	data, addr string
	server     *harness.DevServer
	skein      *client.Client
	// sent counts the records of sendIDs.
	sent int
	// consumer is the latest one, if it is expected to go on.
	consumer *harness.Process
}

// start also makes the test parallel.
func start(t *testing.T, partitions int, setup ...string) *rig {
	t.Parallel()
	r := &rig{t: t, partitions: partitions, data: t.TempDir(), addr: harness.FreePorts(t, 1)[0]}
	r.startKafka()
	r.connect()
	r.startSkein()
	r.sql(setup...)
	return r
}

func (r *rig) startKafka(options ...kfake.Opt) {
	var err error
	r.kafka, err = kfake.NewCluster(append(options, kfake.NumBrokers(2), kfake.SeedTopics(int32(r.partitions), topic), kfake.GroupMinSessionTimeout(time.Second))...)
	harness.NoError(r.t, err)
	r.t.Cleanup(r.kafka.Close)
}

// connect replaces the producer.
func (r *rig) connect(options ...kgo.Opt) {
	var err error
	r.producer, err = kgo.NewClient(append(options, kgo.SeedBrokers(r.kafka.ListenAddrs()...), kgo.DefaultProduceTopic(topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(20*time.Millisecond))...)
	harness.NoError(r.t, err)
	r.t.Cleanup(r.producer.Close)
	r.admin = kadm.NewClient(r.producer)
}

func (r *rig) startSkein(flags ...string) {
	r.server = harness.StartDev(r.t, r.data, append(flags, "--flight", r.addr)...)
	r.skein = harness.Dial(r.t, r.addr)
}

func (r *rig) sql(statements ...string) {
	r.t.Helper()
	for _, statement := range statements {
		harness.MustExec(r.t, r.skein, statement)
	}
}

func (r *rig) produce(records ...*kgo.Record) {
	r.t.Helper()
	harness.NoError(r.t, r.producer.ProduceSync(harness.Context(r.t), records...).FirstErr())
}

// send produces values to partition 0.
func (r *rig) send(values ...string) {
	var records []*kgo.Record
	for _, v := range values {
		records = append(records, kgo.StringRecord(v))
	}
	r.produce(records...)
}

// sendIDs produces the next n ids, to the partitions in turn.
func (r *rig) sendIDs(n int) {
	var records []*kgo.Record
	for range n {
		records = append(records, &kgo.Record{Partition: int32(r.sent % r.partitions), Value: fmt.Appendf(nil, `{"id": %d}`, r.sent)})
		r.sent++
	}
	r.produce(records...)
}

// awaitIDs waits until the table has each id once.
func (r *rig) awaitIDs() {
	r.t.Helper()
	r.await("SELECT count(*), count(DISTINCT id) FROM t", fmt.Sprintf("%d,%[1]d", r.sent))
}

// await is harness.Until, but gives up when the consumer has ended.
func (r *rig) await(query string, want ...string) {
	r.t.Helper()
	harness.Eventually(r.t, query, func(ctx context.Context) error {
		r.t.Helper()
		rows, err := harness.Query(ctx, r.skein, query)
		if err == nil && strings.Join(rows, "\n") == strings.Join(want, "\n") {
			return nil
		}
		r.expectRunning(r.consumer)
		return fmt.Errorf("%q (%v), want %q", rows, err, want)
	})
}

func (r *rig) expectRunning(p *harness.Process) {
	r.t.Helper()
	select {
	case <-p.Exited:
		r.t.Fatalf("the consumer has ended:\n%s", p.Stderr.String())
	default:
	}
}

func (r *rig) arguments(flags ...string) []string {
	return append([]string{"consume", "--brokers", r.kafka.ListenAddrs()[0], "--topic", topic, "--table", "t", "--addr", r.addr, "--session-timeout", "2s"}, flags...)
}

func (r *rig) consume(flags ...string) *harness.Process {
	r.consumer = harness.Start(r.t, r.arguments(flags...)...)
	return r.consumer
}

// catchUp starts a consumer, sends some ids, and waits for them.
func (r *rig) catchUp(flags ...string) *harness.Process {
	r.t.Helper()
	r.sendIDs(10)
	r.consume(flags...)
	r.awaitIDs()
	return r.consumer
}

func (r *rig) command(args ...string) {
	r.t.Helper()
	if _, stderr, code := harness.Command(r.t, "", args...); code != 0 {
		r.t.Fatalf("%v: %s", args, stderr)
	}
}

func (r *rig) seek(to string) {
	r.t.Helper()
	r.command(r.arguments("--seek", to)...)
}
