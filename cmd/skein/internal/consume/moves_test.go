package consume

import (
	"testing"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/consume/topic"
)

func TestRepeatedDeadlockNeedsPartitionsThatStillWait(t *testing.T) {
	const millis = 1000
	ends := &topic.State{Partitions: 2, Bounds: map[int32]topic.Bounds{0: {End: 9}, 1: {End: 9}}}
	for name, c := range map[string]struct {
		other   sink.Standing
		givesUp bool
	}{
		"still waits":              {sink.Standing{Partition: 1, HeldMove: "missing"}, true},
		"has a committed deletion": {sink.Standing{Partition: 1, HeldMove: "committed", MovedOut: true}, false},
		"has a deletion under way": {sink.Standing{Partition: 1, HeldMove: "read"}, false},
		"gives up first":           {sink.Standing{Partition: 0, HeldMove: "missing"}, false},
	} {
		o := moveOrder{abandoned: millis, settled: map[string]bool{"read": true}}
		w := &moveWait{partition: 1 - c.other.Partition, millis: millis, ends: ends}
		c.other.HeldMillis, c.other.UpdatedMillis = millis, millis
		if got := o.hopeless(w, []sink.Standing{{Partition: w.partition}, c.other}); got != c.givesUp {
			t.Errorf("the other partition %s: hopeless is %t", name, got)
		}
	}
}

// TestHopelessExample runs the example on moveOrder.hopeless.
func TestHopelessExample(t *testing.T) {
	ends := &topic.State{Partitions: 2, Bounds: map[int32]topic.Bounds{0: {End: 9}, 1: {End: 9}}}
	o, w := moveOrder{}, &moveWait{partition: 1, millis: 1000, ends: ends}
	for _, c := range []struct {
		other   sink.Standing
		givesUp bool
	}{
		{sink.Standing{Offset: 9}, true},
		{sink.Standing{Offset: 4}, false},
		{sink.Standing{Offset: 4, HeldMillis: 500}, false},
		{sink.Standing{Offset: 4, HeldMillis: 122_000}, true},
		{sink.Standing{Offset: 4, HeldMillis: 2000, UpdatedMillis: 200_000}, false},
		{sink.Standing{Offset: 4, HeldMillis: 2000, UpdatedMillis: 210_000}, false},
		{sink.Standing{Offset: 4, HeldMillis: 2000, UpdatedMillis: 210_001}, true},
	} {
		if got := o.hopeless(w, []sink.Standing{c.other, {Partition: 1}}); got != c.givesUp {
			t.Errorf("beside %+v, hopeless is %t", c.other, got)
		}
	}
}
