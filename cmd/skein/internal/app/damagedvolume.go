package app

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"skein/consensus"
	"skein/internal/cli/config"
	"skein/sqlstate"
)

// afterDamage returns the provisioner that replaces a node whose start has found damage. m is the worker's provisioner so
// far, if it has one. The result is an error if no peer can rebuild the node.
func afterDamage(c config.Worker, m *provisioner, damage error, logger *slog.Logger) (*provisioner, error) {
	id, err := consensus.ReadIdentity(c.Data)
	if err != nil {
		return nil, errors.Join(damage, err)
	}
	if !c.InSet() {
		if m, err = newProvisionerOutsideSet(c, id, logger); err != nil {
			return nil, errors.Join(damage, err)
		}
	}
	newFork := c.Fork != "" && c.Fork != id.Fork // Its stored peers are those of the original.
	if len(m.peers) == 0 || newFork {
		return nil, offerSalvage(damage, c.Data)
	}
	if err := consensus.CheckReplaceable(c.Data, c.InSet()); err != nil {
		return nil, fmt.Errorf("%w; this worker cannot rebuild itself, because %v", damage, err)
	}
	logger.Error("the data directory is damaged: this worker does not vote, and rebuilds itself from its peers", "error", damage)
	m.damage = damage
	return m, nil
}

// newProvisionerOutsideSet takes from the data directory what the settings of a set would say.
func newProvisionerOutsideSet(c config.Worker, id consensus.Identity, logger *slog.Logger) (*provisioner, error) {
	self, node := advertised(c, id), configuredID(id)
	c.Raft, c.Advertise, c.Flight = self.RaftAddress, self.FlightAddress, cmp.Or(c.Flight, self.FlightAddress)
	c.Cluster, c.Zone = id.Cluster, cmp.Or(c.Zone, id.Own().Zone)
	peers := consensus.StoredPeers(c.Data, id)
	for _, member := range c.Members {
		peers = append(peers, member.Flight)
	}
	slices.Sort(peers)
	peers = slices.DeleteFunc(slices.Compact(peers), func(address string) bool { return address == self.FlightAddress })
	a, err := newAsker(c.NodeTLS, node, c.ClusterSecret, logger)
	return &provisioner{Worker: c, metaClient: a, log: logger, peers: peers, clusterID: id.ClusterID, zoneKnown: true}, err
}

// offerSalvage adds the remedy to the error of a damaged node that has no peers. It returns other errors as they are.
func offerSalvage(err error, dir string) error {
	damage, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || !errors.Is(damage, consensus.ErrDamaged) {
		return err
	}
	return damage.WithHint("Restore a backup, or see what can be saved and what is lost with: skein admin salvage %s", shellWord(dir))
}

var plainWord = regexp.MustCompile(`^[\w./][\w./-]*$`)

// shellWord quotes a path for a command that the operator may paste.
func shellWord(path string) string {
	if plainWord.MatchString(path) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}
