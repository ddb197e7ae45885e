//go:build linux

package soak

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"skein/e2e/internal/harness"
	"skein/sqlstate"
)

// fault disturbs the cluster until some workloads have shown that they can go on, and then ends the disturbance.
type fault struct {
	name     string
	explains []sqlstate.Code
	inject   func() (target string)
}

// injectFaults runs rounds of all faults, one fault at a time, until the time is over. It always finishes the first round.
func (s *soak) injectFaults() {
	pause := min(s.duration/40, 20*time.Second)
	s.monitor.sampleUntil(advance(1, s.load.quick()...))
	for round := 0; s.monitor.elapsed() < s.duration; round++ {
		faults := s.shuffled(s.clusterFaults())
		if s.monitor.elapsed() < s.duration/5 || round == 0 { // The commands then stay up, so that their memory can level off.
			faults = append(s.shuffled(s.commandFaults()), faults...)
		}
		for _, f := range faults {
			if round > 0 && s.monitor.elapsed() >= s.duration {
				break
			}
			s.inject(f)
			next := time.Now().Add(pause)
			s.monitor.sampleUntil(func() bool { return time.Now().After(next) })
		}
	}
	s.monitor.await(advance(1, s.load.regular()...))
}

func (s *soak) inject(f fault) {
	began, end := time.Now(), s.load.tolerance.begin(f.explains)
	target := f.inject()
	lasted := time.Since(began)
	s.monitor.sampleUntil(advance(1, s.load.quick()...))
	end()
	s.t.Logf("%s: %s %s for %.1f s; all workloads had advanced %.1f s later",
		began.Format(time.TimeOnly), f.name, target, lasted.Seconds(), (time.Since(began) - lasted).Seconds())
}

func (s *soak) shuffled(faults []fault) []fault {
	s.random.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	return faults
}

func (s *soak) oneOf(processes []*process) *process { return processes[s.random.IntN(len(processes))] }

// commandFaults leave each command down while its source changes. They explain no error of another client.
func (s *soak) commandFaults() []fault {
	kill := func(p *process, source *workload) fault {
		return fault{"killed", nil, func() string { return s.interrupt(p, p.running.Kill, 3, source) }}
	}
	return []fault{kill(s.topic.consumer, s.topic.producer), kill(s.mirror.command, s.mirror.writer), kill(s.archive.follower, s.twins.writer)}
}

func (s *soak) clusterFaults() []fault {
	c := s.cluster
	mortal := slices.DeleteFunc(slices.Clone(c.workers), func(p *process) bool { return !p.killed })
	writers := append([]*workload{s.twins.writer, s.topic.consumed, s.mirror.mirrored}, s.bank.tellers...)
	return []fault{
		{"killed", workerErrors, func() string {
			p := s.oneOf(mortal)
			return s.interrupt(p, p.running.Kill, 3, writers...)
		}},
		{"stopped", workerErrors, func() string {
			p := s.oneOf(mortal)
			return s.interrupt(p, p.running.Stop, 1, writers...)
		}},
		{"paused", workerErrors, func() string { return s.pause(s.oneOf(c.workers), 3, writers...) }},
		{"killed", gatewayErrors, func() string {
			p := c.gateways[killedGateway].process
			return s.interrupt(p, p.running.Kill, 3, s.bank.tellers[steadyGateway])
		}},
		{"paused", workerErrors, func() string {
			i := s.random.IntN(len(c.gateways))
			return s.pause(c.gateways[i].process, 12, s.bank.tellers[1-i]) // That outlasts the gateway's locks.
		}},
		{"set the clock of", workerClockErrors, func() string { return s.skewWorker(writers...) }},
		{"set the clock of", nil, s.skewGateway},
		{"moved a leader of", workerErrors, func() string {
			return s.reshape(s.moveLeader, "accounts", "cold", "commits", "events", "hits", "on_call", "orders", "sorted", "stock")
		}},
		{"moved the replicas of", workerErrors, func() string {
			return s.reshape(s.moveReplicas, "cold", "commits", "events", "hits", "on_call", "orders", "sorted")
		}},
		{"split and merged", workerErrors, func() string { return s.reshape(s.splitAndMerge, "cold", "events", "orders") }},
	}
}

// interrupt ends a process, and starts it again once the witnesses have made some steps.
func (s *soak) interrupt(p *process, end func(), steps int64, witnesses ...*workload) string {
	end()
	s.monitor.await(advance(steps, witnesses...))
	s.cluster.restart(p)
	return p.name
}

// pause suspends a process until the witnesses have made some steps.
func (s *soak) pause(p *process, steps int64, witnesses ...*workload) string {
	harness.NoError(s.t, p.running.Cmd.Process.Signal(syscall.SIGSTOP))
	func() {
		// A failed test waits for the workloads, which may be waiting for this process.
		defer func() { harness.NoError(s.t, p.running.Cmd.Process.Signal(syscall.SIGCONT)) }()
		s.monitor.await(advance(steps, witnesses...))
	}()
	harness.AwaitReady(s.t, p.http)
	return p.name
}

// reshape applies a change to one of the tables.
func (s *soak) reshape(change func(table string), tables ...string) string {
	table := tables[s.random.IntN(len(tables))]
	change(table)
	return table
}

// administer runs the statement that a query composes from the cluster's state. It does so again if the balancer was
// quicker. A query without rows means that nothing is left to do.
func (s *soak) administer(query string) {
	c := s.cluster
	c.eventually(query, func(ctx context.Context) error {
		rows, err := harness.Query(ctx, c.admin, query)
		if err == nil && len(rows) > 0 {
			_, err = c.admin.Exec(ctx, strings.Trim(rows[0], `"`))
		}
		if strings.HasPrefix(harness.SQLState(err), "XX") {
			s.t.Fatalf("%s: %v", rows, err)
		}
		return err
	})
}

func (s *soak) moveLeader(table string) {
	s.administer(fmt.Sprintf(`SELECT format('CALL skein.transfer_leader(%%s, %%s)', tablet_id, leader_node %% %d + 1)
		FROM skein.tablets WHERE table_name = '%s' ORDER BY tablet_id`, harness.Workers, table))
}

// moveReplicas first lowers the number of replicas, because every worker has one.
func (s *soak) moveReplicas(table string) {
	s.administer("SELECT 'ALTER TABLE " + table + " SET (replicas = 1)'")
	s.administer(fmt.Sprintf(`SELECT format('CALL skein.move_replica(%%s, %%s, %%s)', tablet_id, leader_node, leader_node %% %d + 1)
		FROM skein.tablets WHERE table_name = '%s' ORDER BY tablet_id`, harness.Workers, table))
	s.administer("SELECT 'ALTER TABLE " + table + " SET (replicas = 3)'")
}

// splitAndMerge takes a table of one tablet.
func (s *soak) splitAndMerge(table string) {
	tablets := " FROM skein.tablets WHERE table_name = '" + table + "' HAVING count(*) = "
	s.administer("SELECT format('CALL skein.split_tablet(%s)', min(tablet_id))" + tablets + "1")
	s.cluster.awaitRows("SELECT count(*)"+tablets+"2", "2")
	s.monitor.await(advance(2, s.topic.consumed, s.mirror.mirrored))
	s.administer("SELECT format('CALL skein.merge_tablets(%s, %s)', min(tablet_id), max(tablet_id))" + tablets + "2")
	s.cluster.awaitRows("SELECT count(*)"+tablets+"1", "1")
}
