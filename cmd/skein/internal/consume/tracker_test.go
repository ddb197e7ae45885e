package consume

import (
	"testing"
	"time"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/consume/topic"
)

func TestConsumerThatStaysBehindCatchesUpWithEarlierEnds(t *testing.T) {
	const lag = 5
	stateAt := func(second int64) *topic.State {
		return &topic.State{At: time.Unix(second, 0), Bounds: map[int32]topic.Bounds{0: {End: second}}}
	}
	tr := tracker{state: stateAt(lag), goals: map[int32]*topic.State{}}
	tr.commit(map[int32]sink.Progress{0: {CaughtUp: time.Unix(0, 0)}})
	for offset := range int64(100) {
		tr.state = stateAt(offset + lag)
		tr.commit(tr.after(map[int32]topic.Entry{0: {Next: topic.Position{Offset: offset}}}))
		if at := tr.committed[0].CaughtUp.Unix(); at > offset || at < offset-lag {
			t.Fatalf("offset %d has caught up at %d", offset, at)
		}
	}
}

func TestUnknownOrTruncatedEndDoesNotAdvanceTheTime(t *testing.T) {
	at := topic.Position{Offset: 10}
	for name, c := range map[string]struct {
		bounds   map[int32]topic.Bounds
		complete bool
		end      int64
	}{"reached": {map[int32]topic.Bounds{0: {End: 10}}, true, 10}, "truncated": {map[int32]topic.Bounds{0: {End: 9}}, false, 10}, "unknown": {nil, false, 12}} {
		tr := tracker{state: &topic.State{At: time.Unix(1, 0), Bounds: c.bounds}, goals: map[int32]*topic.State{}, resumed: topic.Positions{0: at}}
		tr.commit(map[int32]sink.Progress{0: {Position: at, End: 12}})
		if p := tr.after(nil)[0]; p.AsOf.IsZero() == c.complete || p.CaughtUp.IsZero() == c.complete || p.End != c.end {
			t.Errorf("%s: %+v", name, p)
		}
	}
}

func TestTimeDoesNotPassTheLastCountOfPartitions(t *testing.T) {
	tr := tracker{state: &topic.State{At: time.Unix(5, 0), Bounds: map[int32]topic.Bounds{0: {End: 9}}}, goals: map[int32]*topic.State{}}
	tr.commit(map[int32]sink.Progress{0: {}})
	if p := tr.after(map[int32]topic.Entry{0: {Next: topic.Position{Offset: 1}, Time: time.Unix(6, 0)}})[0]; p.AsOf.Unix() != 5 {
		t.Errorf("complete until %d", p.AsOf.Unix())
	}
}
