package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/raftdir"
	"skein/internal/base/compat"
	"skein/internal/base/strictjson"
)

const (
	// IdentityFile is in every data directory that has been provisioned.
	IdentityFile = "skein-node.json"
	// identityFormat is the format that this release writes, except for a fork or a node with an alias. It also reads
	// format 1, which has only the cluster's name and the node's id.
	identityFormat      = 2
	identityFormatOne   = 1
	identityFormatFork  = 3
	identityFormatAlias = 4
	// startedFile marks a directory in which the node has run, so the store and the log must exist.
	startedFile = "skein-started"
)

// Peer holds the addresses of a node.
type Peer struct {
	RaftAddress   string
	FlightAddress string
}

// Identity says whose data a directory holds. It is written once, before
// anything else, and only Fork changes it.
type Identity struct {
	Cluster string `json:"cluster"`
	// ClusterID distinguishes clusters with the same name.
	ClusterID string         `json:"cluster_id,omitempty"`
	Node      catalog.NodeID `json:"node"`
	// Incarnation is a random id of the directory. An empty directory that is provisioned for the same node gets a new
	// one, which lets the cluster detect the loss of the data.
	Incarnation string `json:"incarnation,omitempty"`
	// Joined says that the node joined an existing cluster, and is not a founder.
	Joined bool `json:"joined,omitempty"`
	// Nodes are the cluster's founders or, for a node that joined, the nodes at that time. The list is sorted by id and
	// includes this node. The addresses may be stale.
	Nodes []IdentityNode `json:"nodes,omitempty"`
	// Fork is the name under which the cluster was forked from a copy of another, or "". In a fork, Space is the
	// cluster's name in the Raft logs, which is still the original's.
	Fork  string `json:"fork,omitempty"`
	Space string `json:"space,omitempty"`
	// JoinedFork says that the node has joined after the fork, and so has never had the original's metadata.
	JoinedFork bool `json:"joined_fork,omitempty"`
}

// IdentityNode is a node as it was when the directory was provisioned.
type IdentityNode struct {
	ID            catalog.NodeID `json:"id"`
	RaftAddress   string         `json:"raft"`
	FlightAddress string         `json:"flight"`
	Zone          string         `json:"zone,omitempty"`
	// Alias is the id by which settings and certificates name a node that has replaced a damaged one, and otherwise 0.
	Alias catalog.NodeID `json:"alias,omitempty"`
}

// identityJSON is the file: the format's version, the identity and a CRC-32C,
// in hexadecimal, of the identity's own JSON.
type identityJSON struct {
	Format   int             `json:"format"`
	Identity json.RawMessage `json:"identity"`
	Checksum string          `json:"checksum"`
}

// Founder returns the identity of one of a new cluster's initial nodes. All of them must be given the same name, id and
// members. Without an id, a single founder gets a random one. Several founders derive it from the name and the members,
// because they cannot communicate yet.
func Founder(cluster, clusterID string, node catalog.NodeID, members map[catalog.NodeID]Peer) (Identity, error) {
	if _, ok := members[node]; !ok || node == 0 || cluster == "" {
		return Identity{}, fmt.Errorf("node %d is not among the %d members of cluster %q", node, len(members), cluster)
	}
	if err := CheckMembers(members); err != nil {
		return Identity{}, err
	}
	id := Identity{Cluster: cluster, ClusterID: clusterID, Node: node, Incarnation: uuid.NewString()}
	text := cluster
	for _, member := range slices.Sorted(maps.Keys(members)) {
		peer := members[member]
		id.Nodes = append(id.Nodes, IdentityNode{ID: member, RaftAddress: peer.RaftAddress, FlightAddress: peer.FlightAddress})
		text += fmt.Sprintf("\n%d=%s/%s", member, peer.RaftAddress, peer.FlightAddress)
	}
	switch {
	case clusterID != "":
	case len(members) == 1:
		id.ClusterID = uuid.NewString()
	default:
		id.ClusterID = uuid.NewSHA1(uuid.NameSpaceOID, []byte("skein:"+text)).String()
	}
	return id, nil
}

// CheckMembers returns an error if two members have the same Raft address.
func CheckMembers(members map[catalog.NodeID]Peer) error {
	owners := make(map[string]catalog.NodeID, len(members))
	for _, id := range slices.Sorted(maps.Keys(members)) {
		address := members[id].RaftAddress
		if other, ok := owners[address]; ok {
			return fmt.Errorf("nodes %d and %d both have the Raft address %s", other, id, address)
		}
		owners[address] = id
	}
	return nil
}

// Provision assigns an empty or missing directory to a node. Repeating it for the same node of the same cluster changes
// nothing. Any other directory is refused with ErrForeignDirectory.
func Provision(dir string, id Identity) (err error) {
	if id.Cluster == "" || id.Node == 0 {
		return fmt.Errorf("provisioning %s: an identity needs a cluster and a node", dir)
	}
	lock, err := Acquire(dir, id.holder())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Release()) }()
	got, err := ReadIdentity(dir)
	switch {
	case errors.Is(err, ErrNotProvisioned):
		return writeIdentity(dir, id)
	case err != nil:
		return err
	case !got.same(id):
		return fmt.Errorf("%w: %s belongs to %s, this is %s", ErrForeignDirectory, dir, got.String(), id.String())
	}
	return nil
}

// Open locks a node's directory and returns its identity. If the directory is empty
// and initial is not the zero value, Open provisions it with initial.
func Open(dir string, initial Identity) (*Lock, Identity, error) {
	if err := checkVersion(dir, compat.Version); err != nil { // before the lock changes its file
		return nil, Identity{}, err
	}
	provision := initial.Node != 0
	if !provision {
		if _, err := ReadIdentity(dir); err != nil { // before the lock creates a directory
			return nil, Identity{}, err
		}
	}
	owner, err := readIdentity(dir)
	if err != nil {
		owner = initial
	}
	lock, err := Acquire(dir, owner.holder())
	if err != nil {
		return nil, Identity{}, err
	}
	if err := FinishReplace(dir); err != nil {
		return nil, Identity{}, errors.Join(err, lock.Release())
	}
	id, err := ReadIdentity(dir)
	if errors.Is(err, ErrNotProvisioned) && provision {
		id, err = initial, writeIdentity(dir, initial)
	}
	if err != nil {
		return nil, Identity{}, errors.Join(err, lock.Release())
	}
	return lock, id, nil
}

// ReadIdentity returns the identity stored in a directory. It fails with ErrNotProvisioned if the directory is empty or
// missing, and with compat.ErrMismatch if this build is incompatible with it. It fails with ErrForeignDirectory if the
// directory holds other files, or an identity that is unreadable and has no Spare.
func ReadIdentity(dir string) (Identity, error) {
	if err := checkVersion(dir, compat.Version); err != nil {
		return Identity{}, err
	}
	id, err := readIdentity(dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return id, err
	}
	if err := checkEmpty(dir); err != nil {
		return Identity{}, err
	}
	return Identity{}, fmt.Errorf("%w: %s is empty or missing", ErrNotProvisioned, dir)
}

func (id Identity) same(other Identity) bool {
	return id.Cluster == other.Cluster && id.ClusterID == other.ClusterID && id.Node == other.Node && id.Joined == other.Joined
}

// String names the node.
func (id Identity) String() string { return fmt.Sprintf("node %d of cluster %q", id.Node, id.Cluster) }

func (id Identity) holder() string { return "Skein " + id.String() }

// Own returns the node's own entry in Nodes.
func (id Identity) Own() IdentityNode {
	for _, n := range id.Nodes {
		if n.ID == id.Node {
			return n
		}
	}
	return IdentityNode{ID: id.Node}
}

// StartedParts exist in every directory in which a node has run. Without its checkpoint, the store would look new.
var StartedParts = []string{"store", "store/SYNCED", "raft"}

// CheckStarted returns ErrForeignDirectory and raftdir.ErrDamaged if a node has run in dir and one of the
// named entries is missing. Such a node would have lost its acknowledged writes and
// its votes.
func CheckStarted(dir string, parts ...string) error {
	_, err := os.Stat(filepath.Join(dir, startedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading data directory: %w", err)
	}
	for _, part := range parts {
		if _, err := os.Stat(filepath.Join(dir, part)); err != nil {
			err = fmt.Errorf("%w: a node has run in %s, but its %s is not there: %w", ErrForeignDirectory, dir, part, err)
			if !exists(filepath.Join(dir, part)) { // A link to a volume that is not mounted is no damage.
				err = fmt.Errorf("%w: %w", raftdir.ErrDamaged, err)
			}
			return err
		}
	}
	return nil
}

// HasStarted reports whether a node may have run in dir. It is false only if there is neither a Raft directory nor a
// record of a start.
func HasStarted(dir string) bool {
	return slices.ContainsFunc([]string{startedFile, "raft"}, func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// Marked reports whether MarkStarted has succeeded in dir.
func Marked(dir string) bool { return exists(filepath.Join(dir, startedFile)) }

// MarkStarted records that a node has run in dir. Call it after the store and the
// log exist, and before the node joins any Raft group.
func MarkStarted(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, startedFile)); err == nil {
		return nil
	}
	if err := raftdir.ReplaceFile(filepath.Join(dir, startedFile), []byte("1\n")); err != nil {
		return fmt.Errorf("recording the node's first start: %w", err)
	}
	return nil
}

func readIdentity(dir string) (Identity, error) {
	id, err := readIdentityFile(dir)
	if isLost(err) {
		if spare := ReadSpare(dir); spare.Identity.Node != 0 {
			return spare.Identity, nil
		}
	}
	return id, err
}

func readIdentityFile(dir string) (Identity, error) {
	path := filepath.Join(dir, IdentityFile)
	data, err := os.ReadFile(path)
	if err != nil {
		return Identity{}, fmt.Errorf("reading node identity: %w", err)
	}
	var file identityJSON
	if err := strictjson.Unmarshal(data, &file); err != nil {
		return Identity{}, fmt.Errorf("%w: identity file %s is damaged: %v", ErrForeignDirectory, path, err)
	}
	if file.Format < identityFormatOne || file.Format > identityFormatAlias {
		return Identity{}, fmt.Errorf("%w: identity file %s has format %d, this release reads up to %d", ErrForeignDirectory, path, file.Format, identityFormatAlias)
	}
	var id Identity
	if err := strictjson.Unmarshal(file.Identity, &id); err != nil {
		return Identity{}, fmt.Errorf("%w: identity file %s is damaged: %v", ErrForeignDirectory, path, err)
	}
	canonical, err := json.Marshal(id)
	if err != nil {
		return Identity{}, fmt.Errorf("encoding node identity: %w", err)
	}
	if file.Checksum != checksumText(canonical) {
		return Identity{}, fmt.Errorf("%w: identity file %s does not match its checksum", ErrForeignDirectory, path)
	}
	if file.Format >= identityFormat && (id.Cluster == "" || id.Node == 0 || len(id.Nodes) == 0 && id.Fork == "") {
		return Identity{}, fmt.Errorf("%w: identity file %s names no node", ErrForeignDirectory, path)
	}
	return id, nil
}

func writeIdentity(dir string, id Identity) error {
	canonical, err := json.Marshal(id)
	if err != nil {
		return fmt.Errorf("encoding node identity: %w", err)
	}
	format := identityFormat
	switch {
	case slices.ContainsFunc(id.Nodes, func(n IdentityNode) bool { return n.Alias != 0 }):
		format = identityFormatAlias
	case id.Fork != "":
		format = identityFormatFork
	case len(id.Nodes) == 0: // An identity of format 1 is being restored.
		format = identityFormatOne
	}
	data, err := json.MarshalIndent(identityJSON{format, canonical, checksumText(canonical)}, "", "  ")
	if err != nil {
		return fmt.Errorf("encoding node identity: %w", err)
	}
	if err := raftdir.ReplaceFile(filepath.Join(dir, IdentityFile), append(data, '\n')); err != nil {
		return fmt.Errorf("writing node identity: %w", err)
	}
	return nil
}

func checksumText(data []byte) string {
	return fmt.Sprintf("%08x", crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
}

// checkEmpty refuses a directory that holds foreign files. It accepts what a new file system or an interrupted first
// start leaves behind.
func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading data directory: %w", err)
	}
	for _, e := range entries {
		switch e.Name() {
		case lockFile, "lost+found", IdentityFile + ".tmp":
		default:
			if isKept(e.Name(), KeptDamaged, KeptSalvaged) {
				continue
			}
			return fmt.Errorf("%w: %s has no %s but holds %q", ErrForeignDirectory, dir, IdentityFile, e.Name())
		}
	}
	return nil
}
