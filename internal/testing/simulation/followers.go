package simulation

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/prometheus/client_golang/prometheus"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
)

// Clients add rows to the table marks after quiet phases, and watch each row appear on all replicas. They ask the workers
// directly, so they reach followers whatever a gateway would choose, and also those that are cut off.

func createMarks(s *simulation) []string {
	const create = "CREATE TABLE marks (id BIGINT PRIMARY KEY) WITH (tablets = %d, replicas = %d)"
	return []string{fmt.Sprintf(create, pick(s.scheduler, 1, 2, 4), pick(s.scheduler, 2, 3, 3))}
}

func mark(c *session, _ topic) error { return c.insertMark(c.sim.begin("marks")) }

// insertMark commits in one phase or in two, with inline or staged rows.
func (c *session) insertMark(w *write) error {
	insert := fmt.Sprintf(pick(c.sim.scheduler,
		"INSERT INTO marks (id) VALUES (%d)",
		"INSERT INTO marks (id) VALUES (%d), (1000 + %[1]d)",
		"INSERT INTO marks (id) SELECT %d + 1000 * n FROM generate_series(0, 1) n",
	), w.id)
	return c.sim.finish(w, c.atomically("BEGIN", pick(c.sim.scheduler, []string{insert}, []string{insert, "SAVEPOINT s"})...))
}

// watch is what the replicas have said about one row.
type watch struct {
	sim     *simulation
	write   *write
	table   catalog.TableID
	absent  uint64 // the highest timestamp of a read without the row
	present uint64 // the lowest of a read with it, 0 for none
	read    bool   // a read has returned the row
	probes  taskGroup
	// sparesLeader leaves the leader out until the insert ends. Its own reads would push the commit above those of the followers.
	sparesLeader bool
}

// watchMark reads a row before, during and after its insert.
func watchMark(c *session, t topic) error {
	s := c.sim
	w := &watch{sim: s, write: s.begin("marks"), table: s.table("marks").ID, sparesLeader: s.chance(0.8)}
	// The clients write at about the same times, which leaves quiet phases that outlast a lease.
	const period, pause = 800 * time.Millisecond, 70 * time.Millisecond
	for end := s.now().Truncate(period) + period; s.now() < end; time.Sleep(pause) {
		w.probeAll(s.freshTimestamp())
	}
	_ = readStatement(c, t) // It checks its own result.
	c.connect()
	w.probes.Go(func() {
		for wait := s.knobs.Latency / 2; w.write.ended == 0; wait += wait / 4 {
			w.probeAll(s.freshTimestamp())
			time.Sleep(min(wait, time.Second))
		}
	})
	err := c.insertMark(w.write)
	time.Sleep(time.Microsecond)
	w.probeAll(s.freshTimestamp())
	w.probes.Wait()
	if w.absent != 0 {
		w.probeEach(func(node *workerNode) { w.probe(node, w.absent) })
		w.probes.Wait()
	}
	if w.present != 0 && w.present <= w.absent {
		s.failf("unrepeatable read: marks has write %d at timestamp %d, and lacks it at %d", w.write.id, w.present, w.absent)
	}
	return err
}

func (w *watch) probeEach(probe func(*workerNode)) {
	for _, node := range w.sim.workers {
		w.probes.Go(func() { probe(node) })
	}
}

// probeAll starts a read on each replica, which must have the row if its insert was acknowledged.
func (w *watch) probeAll(fresh uint64) {
	s := w.sim
	if fresh == 0 {
		return
	}
	due := w.write.acknowledgedBefore(s.now())
	wasRead := w.read
	w.probeEach(func(node *workerNode) {
		if missing := w.probe(node, fresh); missing && due {
			s.failf("stale read: marks on %s lacks write %d, which was acknowledged at %.6f", node.name, w.write.id, w.write.ended.Seconds())
		} else if missing && wasRead {
			s.failf("read went back: marks on %s lacks write %d, which a replica has returned before", node.name, w.write.id)
		}
	})
}

// probe looks the row up on a worker. missing is false if the worker gives no answer.
func (w *watch) probe(node *workerNode, timestamp uint64) (missing bool) {
	s, p := w.sim, node.process
	table, metadata := s.table("marks"), s.metadata()
	key := must(catalog.AppendKeyValue(nil, arrow.PrimitiveTypes.Int64, w.write.id))
	tablet := table.Tablets[must(catalog.NewRouter(table)).RouteKey(key)]
	serves := !p.dead && p.service != nil && hasReplica(tablet, node.identity.Node)
	if rewritten := table.ID != w.table; rewritten || !serves {
		return false
	}
	if w.sparesLeader && w.write.ended == 0 && node.node.Host().IsLeader(tablet.ID) {
		return false
	}
	authority := flightproto.NewAuthority(func() []catalog.SigningKey { return metadata.Keys }, "", node.agreedTime)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	response, err := node.server.LookUp(ctx, &pb.Ticket{
		MetadataVersion: metadata.Version,
		Authorization:   must(authority.Sign(flightproto.Claims{Subject: flightproto.SubjectLookup, Expires: node.agreedTime().Add(time.Minute)})),
		Lookup: &pb.LookupRequest{
			TableId: uint64(table.ID), TableVersion: table.Version, TabletId: uint64(tablet.ID),
			Snapshot: timestamp, Key: key, Columns: []uint32{0},
		},
	})
	if err != nil || p.dead {
		return false
	}
	missing = response.GetRow() == nil
	s.tracef("%s reads tablet %d at %d, and misses mark %d: %t", node.name, tablet.ID, timestamp, w.write.id, missing)
	w.read = w.read || !missing
	if missing {
		w.absent = max(w.absent, timestamp)
	} else if w.present == 0 || timestamp < w.present {
		w.present = timestamp
	}
	return missing
}

// countFollowerReads adds a process's metrics of follower reads to the result.
func (s *simulation) countFollowerReads(metrics prometheus.Gatherer) {
	for _, family := range must(metrics.Gather()) {
		name := strings.TrimSuffix(strings.TrimPrefix(family.GetName(), "skein_worker_"), "_total")
		if name == "follower_reads" || name == "barrier_calls" || name == "revocations" {
			for _, m := range family.GetMetric() {
				s.result.Counts[name+": "+m.GetLabel()[0].GetValue()] += int(m.GetCounter().GetValue())
			}
		}
	}
}
