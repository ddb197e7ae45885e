package datadir

import "github.com/google/uuid"

// Fork assigns a locked directory to a new cluster, and returns its new identity. The cluster id is derived from the
// original's id and the fork's name, so all workers compute the same one. space is the cluster's name in the Raft logs,
// which does not change.
func Fork(dir string, id Identity, original, name, space string) (Identity, error) {
	id.ClusterID = uuid.NewSHA1(uuid.NameSpaceOID, []byte("skein fork:"+original+"\n"+name)).String()
	id.Fork, id.Space, id.JoinedFork = name, space, false
	return id, writeIdentity(dir, id)
}
