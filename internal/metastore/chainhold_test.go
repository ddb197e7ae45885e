package metastore

import (
	"testing"
	"time"

	"skein/internal/base/hlc"
)

func TestHeldFrom(t *testing.T) {
	now := time.Unix(1e9, 0)
	recent, stale := now.Add(-time.Minute).UnixMicro(), now.Add(-HoldLife).UnixMicro()
	s := &MetaSnapshot{Chains: []Chain{{Held: 1, Polled: stale}, {Held: 2, Polled: recent, Lost: "reset"}, {Polled: recent}}}
	if held := HeldFrom(s, hlc.TimestampOf(now)); held != 0 {
		t.Errorf("stale, lost and released chains hold from %d", held)
	}
	s.Chains = append(s.Chains, Chain{Held: 4, Polled: recent}, Chain{Held: 3, Polled: recent})
	if held, want := HeldFrom(s, hlc.TimestampOf(now)), hlc.TimestampOf(time.UnixMicro(4))-1; held != want {
		t.Errorf("held from %d, want %d", held, want)
	}
}
