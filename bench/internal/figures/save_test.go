package figures

import (
	"encoding/json"
	"math"
	"testing"
)

func TestListAsJSON(t *testing.T) {
	var list List
	list.AddWithGoal(1.5, 2, "cost of %d", 3)
	list.AddWithFloor(0.5, 0.7, "  rate")
	list.Add(math.Inf(1), "unknown")
	const want = `{"cost of 3":{"value":1.5,"at most":2},"rate":{"value":0.5,"at least":0.7},"unknown":{"value":null}}`
	if got, err := json.Marshal(list); err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
	list.Add(1, "rate")
	if got, err := json.Marshal(list); err == nil {
		t.Errorf("got %s, want an error for the repeated name", got)
	}
}
