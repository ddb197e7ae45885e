package transport

import "skein/catalog"

// A worker that has replaced its damaged node has a new node id, but its certificate still names the first one. That id is
// the new node's alias. See membership.NodeInfo.Alias.

// SetAlias records a node's alias. It ignores 0.
func (b *AddressBook) SetAlias(node, alias catalog.NodeID) {
	if alias == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.aliases[node] = alias
}

// certifies reports whether a certificate that names one node id is valid for a node.
func (b *AddressBook) certifies(certified, node catalog.NodeID) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	_, registered := b.registered[node]
	claimed, ok := b.claimed[certified]
	unconfirmed := ok && claimed == node && !registered && !b.revoked(certified)
	return certified == node || b.aliases[node] == certified || unconfirmed
}

// isRevoked reports whether all nodes for which a certificate is valid were removed.
func (b *AddressBook) isRevoked(certified catalog.NodeID) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.revoked(certified)
}

// revoked is isRevoked for a caller that holds mu.
func (b *AddressBook) revoked(certified catalog.NodeID) bool {
	for node, alias := range b.aliases {
		if alias == certified && !b.removed[node] {
			return false
		}
	}
	return b.removed[certified]
}

// certifiedNode returns the node that a caller with a certificate counts as. A node whose metadata is behind takes the
// caller's word for a replacement, because that caller may be the leader from which it must learn of it.
func (b *AddressBook) certifiedNode(certified catalog.NodeID, caller hello) catalog.NodeID {
	unknownSuccessor := caller.Alias == certified && caller.Node > certified && !b.Known(caller.Node)
	if unknownSuccessor {
		b.mu.Lock()
		b.claimed[certified] = caller.Node
		b.mu.Unlock()
	}
	if b.certifies(certified, caller.Node) {
		return caller.Node
	}
	return certified
}
