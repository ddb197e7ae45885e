// Package compat defines which nodes may work together, and what they may write.
//
// A build has a compatibility Version. Nodes exchange it on every connection, and refuse a peer
// that is not Adjacent. A Cluster has an active version, which no build of its nodes is below.
// A Gate keeps a format or message of a newer build off until its version is active.
//
// A build that is several versions ahead of the active one works only with itself. It finalizes
// the versions one after the other, as the releases between would: see Cluster.Announced.
package compat

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"skein/sqlstate"
)

// Version is the compatibility version of this build. Raise it once per release that
// writes anything that the previous release cannot read, or reads with another meaning:
// stored data, log entries, snapshots, plans and other messages.
var Version, _ = strconv.Atoi(version)

// version is text so that the tests of upgrades can link a program with another one.
var version = "7"

// Unannounced is the version of a node that announces none, which is release 0.1.
const Unannounced = 1

// FirstRolling is the first version that works with the next one.
const FirstRolling = 3

// Adjacent reports whether this build may talk to a peer of some version.
func Adjacent(peer int) bool {
	older, newer := min(peer, Version), max(peer, Version)
	return older == newer || older >= FirstRolling && older+1 == newer
}

// releases names the earlier releases by their versions.
var releases = map[int]string{Unannounced: "0.1", 2: "0.2", 3: "0.3", 4: "0.4", 5: "0.5", 6: "0.6"}

// ErrMismatch is in the chain of the errors that this package makes.
var ErrMismatch = errors.New("nodes of incompatible releases cannot work together")

// Refusal is the error of the node own about peers, given by name with their versions.
// Its SQLSTATE is 57P03.
func Refusal(own string, peers map[string]int) *sqlstate.Error {
	var list []string
	hint := "An upgrade cannot skip a version while older nodes run. Stop all gateways and workers, and start them with the newer release."
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		text := fmt.Sprintf("%s has version %d", name, peers[name])
		if release, ok := releases[peers[name]]; ok {
			text += " (release " + release + ")"
		}
		if min(peers[name], Version) < FirstRolling {
			hint = "Finish the upgrade: stop the nodes with the lower version, and start them with the newer release."
		} else if Adjacent(peers[name]) {
			text += ", whose upgrade is not finalized"
		}
		list = append(list, text)
	}
	return sqlstate.New(sqlstate.CannotConnectNow, "%w: %s has compatibility version %d, but %s", ErrMismatch, own, Version, strings.Join(list, ", and ")).
		WithHint("%s", hint)
}

// maxPeers bounds the entries of a Peers.
const maxPeers = 256

// Peers remembers the peers that are refused for their version. The zero value is empty. It is
// safe for concurrent use.
type Peers struct {
	mu       sync.Mutex
	versions map[string]int
}

// Add records a peer's version, and reports whether it changed. A full set is cleared first.
func (p *Peers) Add(name string, version int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if known, ok := p.versions[name]; ok && known == version {
		return false
	}
	if p.versions == nil || len(p.versions) >= maxPeers {
		p.versions = map[string]int{}
	}
	p.versions[name] = version
	return true
}

// Remove forgets a peer that was upgraded or has stopped.
func (p *Peers) Remove(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.versions, name)
}

// Err returns the Refusal of all recorded peers, or nil if there are none.
func (p *Peers) Err(own string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.versions) == 0 {
		return nil
	}
	return Refusal(own, p.versions)
}
