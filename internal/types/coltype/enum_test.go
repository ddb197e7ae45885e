package coltype

import (
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestEnumKeysFollowTheDeclaredOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	places := map[string]func(n int) int{
		"first":  func(int) int { return 0 },
		"last":   func(n int) int { return n },
		"middle": func(n int) int { return n / 2 },
		"random": func(n int) int { return random.IntN(n + 1) },
	}
	for name, place := range places {
		for _, declared := range []int{0, 1, 74, 75, 1000} {
			labels := make([]string, declared)
			for i := range labels {
				labels[i] = "~ " + strconv.Itoa(-i)
			}
			values := EnumValues(labels)
			for i := range 300 {
				values = InsertEnumValue(values, place(len(values)), strconv.Itoa(i))
			}
			for i := 1; i < len(values); i++ {
				if values[i-1].Key >= values[i].Key {
					t.Fatalf("%s, %d declared: key %q precedes %q", name, declared, values[i-1].Key, values[i].Key)
				}
			}
		}
	}
}

// A plan may be older than the rows that it reads.
func TestEnumVersionsReadEachOthersKeys(t *testing.T) {
	old := NewEnum(1, "public", "mood", EnumValues([]string{"sad"}))
	values := InsertEnumValue(old.Values, 1, "very happy")
	values[0].Label = "blue"
	now := NewEnum(1, "public", "mood", values)
	if got := string(old.AppendLabel(nil, []byte(values[1].Key))); got != "very happy" {
		t.Errorf("the added value reads as %q", got)
	}
	if got := string(now.AppendLabel(nil, []byte(old.Values[0].Key))); got != "blue" {
		t.Errorf("the renamed value reads as %q", got)
	}
}
