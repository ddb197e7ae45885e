// Package compat defines which nodes may work together. Nodes exchange their
// compatibility version on every connection, and refuse a peer with another one.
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
// sends anything that the previous release cannot read, or reads with another meaning:
// log entries, snapshots, plans and other messages.
var Version, _ = strconv.Atoi(version)

// version is text so that the test of mixed releases can link a program with another one.
var version = "3"

// Unannounced is the version of a node that announces none, which is release 5dc2c47.
const Unannounced = 1

// releases names the earlier releases by their versions.
var releases = map[int]string{Unannounced: "5dc2c47", 2: "fe1c4ab"}

// ErrMismatch is in the chain of the errors that this package makes.
var ErrMismatch = errors.New("nodes of incompatible releases cannot work together")

// Refusal is the error of the node own about peers, given by name with their versions.
// Its SQLSTATE is 57P03.
func Refusal(own string, peers map[string]int) *sqlstate.Error {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		text := fmt.Sprintf("%s has version %d", name, peers[name])
		if release, ok := releases[peers[name]]; ok {
			text += " (release " + release + ")"
		}
		list = append(list, text)
	}
	return sqlstate.New(sqlstate.CannotConnectNow, "%w: %s has compatibility version %d, but %s", ErrMismatch, own, Version, strings.Join(list, ", and ")).
		WithHint("Finish the upgrade: stop the nodes with the lower version, and start them with the newer release.")
}

// maxPeers bounds the entries of a Peers.
const maxPeers = 256

// Peers remembers the peers that have another version. The zero value is empty. It is
// safe for concurrent use.
type Peers struct {
	mu       sync.Mutex
	versions map[string]int
}

// Add records a peer's version, and reports whether that is news. A full set starts over.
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
