// Package vitals detects the faults that a worker survives, and with which it still answers pings: a stalled or very slow
// disk, a broken link to another worker, and a wrong clock.
//
// Workers exchange a [Report] of their disks and links. From those, the [Detector] of each worker decides whether that
// worker must withdraw. A withdrawn worker gives up its leaderships, and gets only the work that no other replica can do.
// It keeps voting and storing entries, so a wrong decision affects neither safety nor any quorum.
//
// A decision always needs a healthy worker as evidence. Workers that are all slow, or all cut off, withdraw nobody.
package vitals

import (
	"encoding/json"
	"fmt"
	"time"

	"skein/catalog"
	"skein/internal/base/clocksync"
)

// Port is one of a worker's two listeners.
type Port string

// The ports.
const (
	Raft   Port = "Raft"
	Flight Port = "Flight"
)

// Link stands for the connections of one worker to a port of another.
type Link struct {
	From catalog.NodeID `json:"from"`
	To   catalog.NodeID `json:"to"`
	Port Port           `json:"port"`
}

func (l Link) String() string {
	return fmt.Sprintf("from node %d to the %s port of node %d", l.From, l.Port, l.To)
}

func (l Link) touches(node catalog.NodeID) bool { return l.From == node || l.To == node }

// Report is what a worker tells about itself. It is immutable.
type Report struct {
	Node      catalog.NodeID `json:"node"`
	Withdrawn bool           `json:"withdrawn,omitempty"`
	// DiskDelay is the longest time that a write has lately waited. SlowDisk says that such waits are long and persist.
	DiskDelay time.Duration `json:"disk_delay,omitempty"`
	SlowDisk  bool          `json:"slow_disk,omitempty"`
	// OnlyClock says that the worker has withdrawn for no other fault than its wall clock.
	OnlyClock bool `json:"only_clock,omitempty"`
	// Redundant says that each tablet of a withdrawn worker has a majority of its replicas elsewhere.
	Redundant bool `json:"redundant,omitempty"`
	// Connected lists the peers with which all four links work.
	Connected []catalog.NodeID `json:"connected,omitempty"`
	// Quiet lists the links on which the worker has lately received nothing. Their other end may be dead.
	Quiet []Link `json:"quiet,omitempty"`
	// Broken lists the links that have stayed quiet although a third worker is connected to their other end.
	Broken []Link `json:"broken,omitempty"`
}

// Stalls reports whether the worker has withdrawn for a fault that may keep calls to it from ending. One with only a
// wrong clock finishes its work.
func (r Report) Stalls() bool { return r.Withdrawn && !r.OnlyClock }

// PingRequest is the body of the meta call "version" that every release answers from memory.
const PingRequest = `{"stale":true}`

// GatewayPing is PingRequest with a gateway's clock. It is behind the gate compat.ClockReports.
type GatewayPing struct {
	Stale   bool          `json:"stale,omitempty"`
	Gateway *GatewayClock `json:"gateway,omitempty"`
}

// PingReply is the part of that call's reply that has the report. A release ignores the fields that it does not know.
type PingReply struct {
	Vitals Report             `json:"vitals,omitzero"` // Its Node is 0 until the worker has started.
	Clock  *clocksync.Reading `json:"clock,omitempty"`
	// Gateways is set in the reply to a GatewayPing.
	Gateways GatewayClocks `json:"gateways,omitzero"`
}

// Decode returns the reply to a ping. wallMicros is the field of that name beside the body, which is all that a worker of
// release 0.6 tells of its clock. Clock is nil if there is not even that.
func Decode(body []byte, wallMicros int64) (PingReply, error) {
	var reply PingReply
	if err := json.Unmarshal(body, &reply); err != nil {
		return PingReply{}, fmt.Errorf("decoding the reply to a ping: %w", err)
	}
	if reply.Clock == nil && wallMicros != 0 {
		reply.Clock = new(clocksync.ReadingOfWall(time.UnixMicro(wallMicros)))
	}
	return reply, nil
}
