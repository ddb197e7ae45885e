package transport

import (
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
)

func TestACertificateFollowsItsWorkerToANewNode(t *testing.T) {
	book := NewAddressBook("c")
	record := func(n metastore.NodeInfo) {
		n.RaftAddress = "somewhere:1"
		book.Update([]metastore.NodeInfo{n}, 3, nil)
	}
	expect := func(certified, claimed, want catalog.NodeID) {
		t.Helper()
		if got := book.certifiedNode(certified, hello{Node: claimed, Alias: certified}); got != want {
			t.Errorf("with the certificate of node %d, node %d counts as %d, want %d", certified, claimed, got, want)
		}
	}
	record(metastore.NodeInfo{ID: 1})
	record(metastore.NodeInfo{ID: 2})
	expect(1, 2, 1)
	expect(1, 4, 4) // The metadata is behind.
	expect(2, 4, 4)
	record(metastore.NodeInfo{ID: 1, State: metastore.NodeRemoved, Lost: true})
	record(metastore.NodeInfo{ID: 4, Alias: 1})
	expect(1, 4, 4)
	expect(2, 4, 2)
	if book.isRevoked(1) {
		t.Error("the certificate is revoked while node 4 uses it")
	}
	record(metastore.NodeInfo{ID: 4, Alias: 1, State: metastore.NodeRemoved})
	expect(1, 5, 1)
	if !book.isRevoked(1) {
		t.Error("the certificate outlives its last node")
	}
}
