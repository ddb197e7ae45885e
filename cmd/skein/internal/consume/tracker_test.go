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
