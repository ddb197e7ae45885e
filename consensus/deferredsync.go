package consensus

import (
	"slices"

	"skein/storage"
)

// mayDefer reports whether a command may be applied before it is durable. A node with LocalGateways thus commits a transaction on
// any number of tablets with one sync, that of the deciding entry.
//
// That is safe for the steps that decide nothing:
//
//   - The sync of any later entry makes a deferred one durable too. See package groupcommit. A commit point thus covers the
//     steps before it, and the release of a commit record covers the secondaries' commits.
//   - A crash that loses a step before the commit point also ends the transaction's gateway, so nobody commits it.
//   - A secondary that has lost its Commit is prepared again, and gets the outcome from the primary's commit record.
//   - The store never keeps the effect of a lost entry. See storage.Options.SyncLog.
//
// Other nodes defer nothing, because a gateway or another replica outlives their crash and relies on their answers.
func (r *replica) mayDefer(command storage.Command) bool {
	if !r.host.cfg.defersSyncs || !r.singleReplica.Load() {
		return false
	}
	switch c := command.(type) {
	case storage.Begin, storage.Stage, storage.StageDelete, storage.Absorb, storage.Prepare, storage.InlinePrepare:
		return true
	case storage.Commit:
		return slices.ContainsFunc(r.sm.tablet.InDoubt(), func(p storage.InDoubt) bool { return p.Txn == c.Txn && p.Primary != r.sm.tablet.ID() })
	}
	return false
}

// syncDeferred makes the deferred entries durable.
func (n *Node) syncDeferred() error {
	if logs := n.logs.Load(); logs != nil {
		return logs.shared.Sync()
	}
	return nil
}
