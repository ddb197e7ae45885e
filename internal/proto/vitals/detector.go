package vitals

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"skein/catalog"
)

const (
	// Tick is the interval of Detector.Tick. The detector counts ticks, so a pause of its own process proves nothing.
	Tick = 250 * time.Millisecond
	// PingEvery is the interval of the pings between two workers.
	PingEvery = 2 * Tick
	// FirstPingsEvery is their interval while a node waits for the cluster's time.
	FirstPingsEvery = 25 * time.Millisecond

	// A disk is slow if half of the last diskTicks have each found a write that had waited for slowWrite.
	slowWrite = 200 * time.Millisecond
	diskTicks = 20
	// delayTicks is the window of Report.DiskDelay. It is longer than the pause between the writes of an idle worker.
	delayTicks = 12
	// A disk that has stored busyBytes within delayTicks is busy and not slow. The same load would saturate any other.
	busyBytes = 4 << 20
	// A worker with a slow disk withdraws if the disks of a majority of the running workers are fasterBy times as fast.
	fasterBy = 5

	// A link is quiet, and a report is outdated, after quietAfter.
	quietAfter = time.Second
	// A link is broken once it has been quiet for brokenAfter, with a witness that its other end runs. That is longer than a
	// witness takes to notice a death.
	brokenAfter = 2250 * time.Millisecond
	// reconnectTime is the further time for a peer that has been down, because connections return one by one.
	reconnectTime = 3 * time.Second
)

// Detector judges one worker. It is not safe for concurrent use.
type Detector struct {
	node   catalog.NodeID
	writes [diskTicks]time.Duration // the newest first
	saved  [delayTicks]int64        // Disk.Saved, the newest first
	peers  map[catalog.NodeID]*peer
}

// Disk is a sample of a worker's writes.
type Disk struct {
	Pending time.Duration // the age of the oldest write in progress
	Saved   int64         // the bytes of Raft log that were stored since the start
}

type peer struct {
	report                     Report
	raftSilence, flightSilence time.Duration
	// suspicion rises while a link is quiet and has a witness, and falls while it has none.
	suspicion time.Duration
}

// current returns the peer's report, or the zero value if that is outdated.
func (p *peer) current() Report {
	if p == nil || p.flightSilence > quietAfter {
		return Report{}
	}
	return p.report
}

// NewDetector returns the detector of a node.
func NewDetector(node catalog.NodeID) *Detector {
	return &Detector{node: node, peers: map[catalog.NodeID]*peer{}}
}

// Answered records a peer's answer to a ping.
func (d *Detector) Answered(node catalog.NodeID, r Report) {
	if p := d.peers[node]; p != nil {
		p.report, p.flightSilence = r, 0
	}
}

// Peer returns the report of a peer, or the zero value if there is no recent one.
func (d *Detector) Peer(node catalog.NodeID) Report { return d.peers[node].current() }

// Tick takes a sample of the disk, and for each other worker whether a Raft frame has arrived since the
// last tick. It returns the node's report, whose Withdrawn says that there is a reason to withdraw now.
func (d *Detector) Tick(disk Disk, heard map[catalog.NodeID]bool) Report {
	r := Report{Node: d.node}
	r.DiskDelay, r.SlowDisk = d.sampleDisk(disk)
	d.age(heard)
	var cutOff []catalog.NodeID
	for _, node := range slices.Sorted(maps.Keys(d.peers)) {
		if d.judgeLinks(node, &r) {
			cutOff = append(cutOff, node)
		}
	}
	r.Withdrawn = r.SlowDisk && d.majorityIsFaster(r.DiskDelay) || d.yields(cutOff)
	return r
}

func (d *Detector) sampleDisk(disk Disk) (delay time.Duration, slow bool) {
	copy(d.writes[1:], d.writes[:])
	busy := disk.Saved-d.saved[delayTicks-1] >= busyBytes
	copy(d.saved[1:], d.saved[:])
	d.writes[0], d.saved[0] = disk.Pending, disk.Saved
	slowTicks := 0
	for _, waited := range d.writes {
		if waited >= slowWrite {
			slowTicks++
		}
	}
	return slices.Max(d.writes[:delayTicks]), 2*slowTicks >= diskTicks && !busy
}

func (d *Detector) majorityIsFaster(delay time.Duration) bool {
	faster, running := 0, 1
	for _, p := range d.peers {
		if p.suspicion > -reconnectTime { // The replicas of a dead worker may have been replaced long ago.
			running++
		}
		if r := p.current(); r.Node != 0 && fasterBy*r.DiskDelay < delay {
			faster++
		}
	}
	return faster >= 2 && 2*faster > running
}

// age adds a tick to the peers' silences, and follows the changes of the cluster's members.
func (d *Detector) age(heard map[catalog.NodeID]bool) {
	maps.DeleteFunc(d.peers, func(node catalog.NodeID, _ *peer) bool { _, member := heard[node]; return !member })
	for node, arrived := range heard {
		p := d.peers[node]
		if p == nil {
			p = &peer{raftSilence: quietAfter, flightSilence: quietAfter, suspicion: -reconnectTime}
			d.peers[node] = p
		}
		if arrived {
			p.raftSilence = 0
		}
		p.raftSilence, p.flightSilence = p.raftSilence+Tick, p.flightSilence+Tick
	}
}

// judgeLinks adds the links with a peer to a report, and returns true if one is broken.
func (d *Detector) judgeLinks(node catalog.NodeID, r *Report) bool {
	p := d.peers[node]
	var quiet []Link
	if p.raftSilence > quietAfter {
		quiet = append(quiet, Link{node, d.node, Raft})
	}
	if p.flightSilence > quietAfter {
		quiet = append(quiet, Link{d.node, node, Flight})
	}
	r.Quiet = append(r.Quiet, quiet...)
	for _, link := range p.current().Quiet {
		if link.touches(d.node) {
			quiet = append(quiet, link)
		}
	}
	// A stalled disk also blocks the readers and the handshakes of Raft connections.
	stalled := max(r.DiskDelay, p.current().DiskDelay) > brokenAfter
	switch {
	case len(quiet) == 0:
		p.suspicion, r.Connected = 0, append(r.Connected, node)
	case !stalled && d.anyReport(func(witness Report) bool { return slices.Contains(witness.Connected, node) }):
		p.suspicion = min(p.suspicion+Tick, 2*brokenAfter)
	default:
		p.suspicion = max(p.suspicion-2*Tick, -reconnectTime)
	}
	if p.suspicion < brokenAfter {
		return false
	}
	r.Broken = append(r.Broken, quiet...)
	return true
}

func (d *Detector) anyReport(matches func(Report) bool) bool {
	for _, p := range d.peers {
		if matches(p.current()) {
			return true
		}
	}
	return false
}

// yields reports whether this node must withdraw for one of its broken links. Of the two ends, that is the one which is cut
// off from more workers, or else the one with the higher id. A node can only underestimate the other end, so one always yields.
func (d *Detector) yields(cutOff []catalog.NodeID) bool {
	return slices.ContainsFunc(cutOff, func(other catalog.NodeID) bool {
		ends := map[catalog.NodeID]bool{d.node: true, other: true}
		for _, p := range d.peers {
			for _, link := range p.current().Broken {
				if link.touches(other) {
					ends[link.From], ends[link.To] = true, true
				}
			}
		}
		return cmp.Or(cmp.Compare(len(cutOff), len(ends)-1), cmp.Compare(d.node, other)) > 0
	})
}
