package consume

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"skein/e2e/internal/harness"
)

// outage is how a broker treats consumers. The test's own clients always reach it.
type outage int32

const (
	reachable outage = iota
	silent
	refusing
)

// gate is the listener of a broker that can have an outage.
type gate struct {
	net.Listener
	outage atomic.Int32
	// own has both addresses of each connection of the test, because connections to two brokers can share a local port.
	own *sync.Map
}

func (g *gate) Accept() (net.Conn, error) {
	c, err := g.Listener.Accept()
	return &gatedConn{Conn: c, gate: g}, err
}

type gatedConn struct {
	net.Conn
	gate *gate
	// deaf says that the connection has lost a request.
	deaf bool
}

func (c *gatedConn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		now := outage(c.gate.outage.Load())
		if _, own := c.gate.own.Load([2]string{c.RemoteAddr().String(), c.LocalAddr().String()}); own || err != nil || now == reachable && !c.deaf {
			return n, err
		}
		if c.deaf = true; now != silent {
			return 0, c.Close()
		}
	}
}

// outageRig has partition 0 and the group on one broker, and partition 1 on a broker that can have an outage.
type outageRig struct {
	*rig
	coordinator, other *gate
	otherID            int32
}

func startWithOutages(t *testing.T, setup ...string) *outageRig {
	r := &outageRig{rig: start(t, 2, setup...)}
	var gates []*gate
	own := new(sync.Map)
	r.startKafka(kfake.ListenFn(func(network, address string) (net.Listener, error) {
		l, err := net.Listen(network, address)
		gates = append(gates, &gate{Listener: l, own: own})
		return gates[len(gates)-1], err
	}))
	r.connect(kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			own.Store([2]string{c.LocalAddr().String(), c.RemoteAddr().String()}, true)
		}
		return c, err
	}))
	id := r.kafka.CoordinatorFor("skein.public.t")
	r.coordinator, r.other, r.otherID = gates[id], gates[1-id], 1-id
	harness.NoError(t, r.kafka.MoveTopicPartition(topic, 0, id))
	harness.NoError(t, r.kafka.MoveTopicPartition(topic, 1, r.otherID))
	return r
}

func (g *gate) set(o outage) { g.outage.Store(int32(o)) }

// consume names the broker with the outage first.
func (r *outageRig) consume(flags ...string) *harness.Process {
	return r.rig.consume(append(flags, "--brokers", r.other.Addr().String()+","+r.coordinator.Addr().String())...)
}

// awaitFlow sends ids to both partitions, and waits until partition 0 has been complete at a later time.
func (r *outageRig) awaitFlow() {
	r.t.Helper()
	r.sendIDs(10)
	r.await(fmt.Sprintf("SELECT next_offset, current_as_of > '%s' FROM skein_offsets_t WHERE partition = 0", time.Now().Format(time.RFC3339Nano)),
		fmt.Sprintf("%d,true", r.sent/2))
}

const waitsLog = "partitions [1] of topic events wait until they are reachable"

func TestUnreachableBroker(t *testing.T) {
	t.Parallel()
	for name, o := range map[string]outage{"silent": silent, "refusing": refusing} {
		t.Run(name, func(t *testing.T) {
			r, metrics := startWithOutages(t, plainTable), harness.FreePorts(t, 1)[0]
			r.sendIDs(10)
			r.consume("--metrics", metrics)
			r.awaitIDs()
			r.other.set(o)
			began := time.Now().Format(time.RFC3339Nano)
			for _, restarts := range []bool{false, true} {
				if restarts {
					r.consumer.Stop()
					r.consume("--metrics", metrics, "--retry", "0")
				}
				r.consumer.AwaitLog(waitsLog, r.other.Addr().String())
				r.awaitFlow()
				harness.ExpectRows(t, r.skein, "SELECT next_offset, current_as_of < '"+began+"' FROM skein_offsets_t WHERE partition = 1", "5,true")
				harness.NoError(t, harness.ContainsAll(harness.MetricsText(t, metrics), `partition_unreachable{partition="1",table="t",topic="events"} 1`))
			}
			r.other.set(reachable)
			r.awaitIDs()
			r.consumer.AwaitLog("partitions [1] of topic events are reachable again")
			if text := harness.MetricsText(t, metrics); strings.Contains(text, "partition_unreachable{") {
				t.Error(text)
			}
		})
	}
}

func TestFirstStartDuringOutage(t *testing.T) {
	r := startWithOutages(t)
	r.sendIDs(10)
	harness.NoError(t, r.kafka.DeleteRecords(topic, 1, 2))
	r.other.set(refusing)
	r.consume("--create").AwaitLog(waitsLog)
	r.awaitFlow()
	harness.ExpectRows(t, r.skein, "SELECT current_as_of IS NULL FROM skein_offsets_t WHERE partition = 1", "true")
	r.other.set(reachable)
	r.await("SELECT count(*), count(DISTINCT id) FROM t", "18,18")
}

func TestPartitionWithoutLeader(t *testing.T) {
	r := startWithOutages(t, plainTable)
	r.sendIDs(10)
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Topics = []kmsg.MetadataRequestTopic{{Topic: new(topic)}}
	leaderless, err := metadata.RequestWith(harness.Context(t), r.producer)
	harness.NoError(t, err)
	for i := range leaderless.Topics[0].Partitions {
		if p := &leaderless.Topics[0].Partitions[i]; p.Partition == 1 {
			p.Leader, p.ErrorCode = -1, kerr.LeaderNotAvailable.Code
		}
	}
	var elected atomic.Bool
	r.kafka.ControlKey(int16(kmsg.Metadata), func(request kmsg.Request) (kmsg.Response, error, bool) {
		r.kafka.KeepControl()
		response := *leaderless
		response.Version = request.GetVersion()
		return &response, nil, !elected.Load()
	})
	r.consume().AwaitLog(waitsLog, "no broker is the leader")
	r.await("SELECT next_offset, current_as_of IS NULL FROM skein_offsets_t ORDER BY partition", "5,false", "0,true")
	elected.Store(true)
	r.awaitIDs()
}

func TestSeekNeedsAllPartitions(t *testing.T) {
	r := startWithOutages(t, plainTable)
	r.catchUp().Stop()
	r.other.set(refusing)
	for _, to := range []string{"earliest", "latest", "stored", "0=1", "2026-01-31T12:00:00Z"} {
		r.consume("--seek", to).AwaitRefusal("55000", "partitions [1] of topic events are unreachable", "No offset has changed")
	}
	harness.ExpectRows(t, r.skein, "SELECT sum(next_offset) FROM skein_offsets_t", "10")
}

func TestChecksOfAReturningPartition(t *testing.T) {
	t.Parallel()
	for refusal, damage := range map[string]func(*outageRig){
		"offsets 5 to 7 of partition 1": func(r *outageRig) { harness.NoError(r.t, r.kafka.DeleteRecords(topic, 1, 8)) },
		"truncated to 10":               func(r *outageRig) { r.sql("UPDATE skein_offsets_t SET next_offset = 99 WHERE partition = 1") },
	} {
		t.Run(refusal, func(t *testing.T) {
			r := startWithOutages(t, plainTable)
			r.catchUp().Stop()
			r.sendIDs(10)
			damage(r)
			r.other.set(refusing)
			began := time.Now().Format(time.RFC3339Nano)
			r.consume().AwaitLog(waitsLog)
			r.await("SELECT next_offset FROM skein_offsets_t WHERE partition = 0", "10")
			r.other.set(reachable)
			r.consumer.AwaitRefusal(refusal)
			harness.ExpectRows(t, r.skein, "SELECT current_as_of < '"+began+"' FROM skein_offsets_t WHERE partition = 1", "true")
		})
	}
}

func TestUnreachableCoordinator(t *testing.T) {
	r := startWithOutages(t, plainTable)
	r.sendIDs(10)
	r.consume()
	r.awaitIDs()
	r.coordinator.set(refusing)
	r.consumer.AwaitLog("trying again", "group")
	r.sendIDs(10)
	r.coordinator.set(reachable)
	r.awaitIDs()
}
