package transport

import (
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
)

func TestAnotherNodeAtAnAddress(t *testing.T) {
	own, successor := listening(t, 1, nil), listening(t, 4, nil)
	address := successor.listener.Addr().String()
	own.book.Set(1, own.listener.Addr().String())
	own.book.Set(2, address)
	if _, err := own.connect(t.Context(), address); err == nil || !strings.Contains(err.Error(), "node 4 answers") {
		t.Errorf("a connection for node 2: %v", err)
	}
	own.book.Set(4, address)
	absent := own.Absent(t.Context(), []metastore.NodeInfo{{ID: 1}, {ID: 2, RaftAddress: address}, {ID: 4, RaftAddress: address}})
	if !slices.Equal(absent, []catalog.NodeID{2}) {
		t.Errorf("nodes %v are absent", absent)
	}
	if err := successor.Close(); err != nil { // It waits for the readers of the hellos.
		t.Fatal(err)
	}
	if got := successor.book.addressOf(successor.book.Target(1)); got != own.listener.Addr().String() {
		t.Errorf("the caller is known at %q", got)
	}
	own.book.MarkLost(2)
	if to, _ := own.book.route(own.book.Target(2), 1); to != "" {
		t.Errorf("the messages for a lost node go to %s", to)
	}
}
