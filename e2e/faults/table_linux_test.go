package faults

import (
	"fmt"
	"syscall"
	"time"

	"skein/e2e/internal/harness"
)

// fault is a row of the table.
type fault struct {
	name    string
	workers int    // 0 for harness.Workers
	roles   []role // of the faulty worker; nil for all
	proxied bool   // The workers are reached through proxies, which lab.cut needs.
	// prepare, if not nil, may change the processes' arguments before they start.
	prepare func(*lab)
	// begin starts the fault. The cluster must be able to recover after end.
	begin func(*lab) (end func())
	// health returns a regular expression for a row "name: summary" of skein.health whose status is not ok. It is nil for a
	// fault that does not impair the cluster, or that ends by itself.
	health func(*lab) string
}

var table = []fault{
	{name: "killed worker", begin: kill, health: noAnswer},
	{name: "graceful restart", begin: stop, health: noAnswer},
	{name: "frozen worker", begin: freeze, health: noAnswer},
	{name: "stalled disk", prepare: useVolumes, begin: stallDisk, health: stalledDisk},
	{name: "disk among six", workers: 6, roles: []role{tabletLeader}, prepare: useVolumes, begin: stallDisk, health: stalledDisk},
	{name: "slow disk", prepare: useVolumes, begin: slowDownDisk, health: slowDisk},
	{name: "broken link", proxied: true, begin: cutBothWays, health: brokenLink(raftPort)},
	{name: "one-way link", proxied: true, begin: cutOneWay, health: brokenLink(flightPort)},
	{name: "blocked Raft port", proxied: true, begin: blockPort(raftPort), health: brokenLink(raftPort)},
	{name: "blocked Flight port", proxied: true, begin: blockPort(flightPort), health: brokenLink(flightPort)},
	{name: "gateway link", proxied: true, begin: cutGateway, health: brokenGatewayLink},
	{name: "link among five", workers: 5, roles: []role{tabletLeader}, proxied: true, begin: cutBothWays, health: brokenLink(raftPort)},
	{name: "lost zone", workers: len(zones), prepare: useZones, begin: killZone, health: nextZoneIsFatal},
	{name: "second loss", workers: 5, begin: killTwoVoters, health: twoDoNotAnswer},
	{name: "clock a year ahead", roles: []role{metaLeader, tabletLeader}, prepare: useClocks, begin: stepClock(year), health: withdrawnForClock},
	{name: "clock a year behind", roles: []role{firstWorker}, prepare: useClocks, begin: stepClock(-year), health: withdrawnForClock},
	{name: "clock 1 ms ahead", roles: []role{tabletLeader}, prepare: useClocks, begin: stepClock(time.Millisecond)},
	{name: "stopped clock", roles: []role{tabletLeader}, prepare: useClocks, begin: stopClock, health: withdrawnForClock},
	{name: "restart 30 s ahead", roles: []role{metaLeader}, prepare: useClocks, begin: restartWithClock(30 * time.Second), health: withdrawnForClock},
	{name: "gateway's clock", roles: anyRole, prepare: useClocks, begin: stepGatewayClock(-year), health: wrongGatewayClock},
	{name: "all clocks set back", roles: anyRole, prepare: useClocks, begin: setAllClocksBack, health: timestampsAhead},
	{name: "stalled exports", roles: anyRole, prepare: narrowGateway, begin: stallExports, health: admissionQueue},
	{name: "dead client", roles: anyRole, begin: loseClient},
}

func kill(l *lab) (end func()) {
	l.Workers[l.faulty].Kill()
	return func() { l.startWorker(l.faulty) }
}

func stop(l *lab) (end func()) {
	l.Workers[l.faulty].Stop()
	return func() { l.startWorker(l.faulty) }
}

func freeze(l *lab) (end func()) {
	process := l.Workers[l.faulty].Cmd.Process
	harness.NoError(l.T, process.Signal(syscall.SIGSTOP))
	return func() { harness.NoError(l.T, process.Signal(syscall.SIGCONT)) }
}

func noAnswer(l *lab) string { return fmt.Sprintf(`workers: .*No answer from node %d\b`, l.faulty+1) }
