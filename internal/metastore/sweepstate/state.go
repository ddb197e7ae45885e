// Package sweepstate has what the meta group records about the sweep of the bucket, and the command that changes it. Package
// consensus/internal/sweep describes the protocol. All of it needs the gate compat.ColdRows.
package sweepstate

import (
	"slices"
	"time"

	"skein/catalog"
)

// State is replaced, never modified. It is zero until the cluster prepares its first upload.
type State struct {
	Epoch uint64 `json:"epoch,omitempty"` // the last one given to a marker
	// Confirmed is the last marker beside which the bucket had none of another cluster. Pending are the later ones.
	Confirmed Marker   `json:"confirmed,omitzero"`
	Pending   []Marker `json:"pending,omitempty"`

	// Stopped is why nothing may be deleted, or "". Resumed is the marker with which an operator has last ended that.
	Stopped Reason `json:"stopped,omitempty"`
	Resumed Marker `json:"resumed,omitzero"`
	// Rollback is the reason other than a Conflict, if there is one. A fork keeps it.
	Rollback Reason `json:"rollback,omitempty"`

	// Clock is the time for which leaders of the meta group have watched the bucket. It never runs faster than real time.
	Clock time.Duration `json:"clock,omitempty"`
	// Ancestors are the clusters that this one was forked from, oldest first.
	Ancestors []Ancestor `json:"ancestors,omitempty"`

	LastRound time.Duration `json:"last_round,omitempty"` // the Clock at its start
	Report    Report        `json:"report,omitzero"`
	// Scrubbed is the hash of an object's name up to which the scrub has come.
	Scrubbed uint64  `json:"scrubbed,omitempty"`
	Faults   []Fault `json:"faults,omitempty"` // at most MaxFaults, oldest first
}

// InUse reports whether the cluster may have objects in the bucket.
func (s State) InUse() bool { return s.Epoch > 0 }

// Marker names an empty object by which a cluster shows in the bucket how far it has come.
type Marker struct {
	Epoch uint64 `json:"epoch"`
	Token string `json:"token"` // random
}

// Foreign reports whether a marker shows that another cluster with the same id has used the bucket. The state must have
// been read after the marker was seen.
func (s State) Foreign(m Marker) bool {
	return m.Epoch >= s.Confirmed.Epoch && m != s.Confirmed && !slices.Contains(s.Pending, m)
}

// Reason says why the sweep has stopped.
type Reason string

// The reasons.
const (
	Conflict  Reason = "conflict" // Two clusters with one id have used the bucket.
	Recovered Reason = "recovery"
	Salvaged  Reason = "salvage"
)

// Ancestor is a cluster below whose id a fork may name objects.
type Ancestor struct {
	Cluster string `json:"cluster"`
	// Token is part of the name of the fork's pin there, because two forks may have the same id.
	Token  string `json:"token"`
	Pinned bool   `json:"pinned,omitempty"` // The pin was written.
}

// Report describes a round.
type Report struct {
	Failure string `json:"failure,omitempty"` // The other fields are incomplete then.
	// Silent are the workers that have not answered.
	Silent []catalog.NodeID `json:"silent,omitempty"`
	// Stored is what remains below the cluster's id. Garbage and Pinned are the parts of it that no tablet needs.
	Stored  Amount `json:"stored,omitzero"`
	Garbage Amount `json:"garbage,omitzero"`
	Pinned  Amount `json:"pinned,omitzero"`
	// Pins are the names of the first MaxPins pins.
	Pins []string `json:"pins,omitempty"`
}

// Amount counts objects.
type Amount struct {
	Objects int64 `json:"objects"`
	Bytes   int64 `json:"bytes"`
}

// Add counts one object.
func (a *Amount) Add(bytes int64) { a.Objects, a.Bytes = a.Objects+1, a.Bytes+bytes }

// Fault is an object that a tablet names, and that the bucket lacks or has damaged.
type Fault struct {
	Table   catalog.TableID  `json:"table"`
	Tablet  catalog.TabletID `json:"tablet"`
	Object  string           `json:"object"`
	Missing bool             `json:"missing,omitempty"`
}

// The bounds of a State.
const (
	MaxFaults = 32
	MaxPins   = 32
	// maxPending exceeds the checks that workers run at once. A marker that is forgotten can only cause a false Conflict.
	maxPending = 512
)

// Stop returns the state with the sweep stopped. A Conflict replaces the other reasons.
func (s State) Stop(reason Reason) State {
	if s.InUse() && s.Stopped == "" || reason == Conflict {
		s.Stopped = reason
	}
	if s.InUse() && reason != Conflict && s.Rollback == "" {
		s.Rollback = reason
	}
	return s
}

// Fork returns the state of a copy that has taken another id than original. token must be random.
func (s State) Fork(original, token string) State {
	if !s.InUse() {
		return State{}
	}
	fork := State{Epoch: s.Epoch, Ancestors: append(slices.Clip(s.Ancestors), Ancestor{Cluster: original}), Faults: s.Faults}
	for i, a := range fork.Ancestors { // The original's pins remain its own.
		fork.Ancestors[i] = Ancestor{Cluster: a.Cluster, Token: token}
	}
	fork.Stopped, fork.Rollback = s.Rollback, s.Rollback
	return fork
}
