package timetz

import (
	"bytes"
	"encoding/hex"
	"testing"
)

const hour = 3600

// The order and the texts are those of PostgreSQL 17. The stored forms must never change.
func TestAscendingValues(t *testing.T) {
	var previous []byte
	for _, c := range []struct {
		value        Value
		text, stored string
	}{
		{Value{0, MaxOffset - 1}, "00:00:00+15:59:59", "0000001e84800001"},
		{Value{1, 0}, "00:00:00.000001+00", "001ad2748002e100"},
		{Value{12 * hour * 1e6, 2 * hour}, "12:00:00+02", "002b95fd5000c4e0"},
		{Value{10 * hour * 1e6, 0}, "10:00:00+00", "002b95fd5000e100"},
		{Value{6.5 * hour * 1e6, -3.5 * hour}, "06:30:00-03:30", "002b95fd50011238"},
		{Value{10*hour*1e6 + 100_000, -1}, "10:00:00.1-00:00:01", "002b961ee1c0e101"},
		{Value{microsPerDay, 1 - MaxOffset}, "24:00:00-15:59:59", "005de0793b81c1ff"},
	} {
		stored := c.value.Append(nil)
		if got := hex.EncodeToString(stored); got != c.stored {
			t.Errorf("%s is stored as %s, want %s", c.text, got, c.stored)
		}
		if got := Decode(stored); got != c.value || !got.IsValid() {
			t.Errorf("%s is decoded as %+v", c.text, got)
		}
		if got := string(c.value.AppendText(nil)); got != c.text {
			t.Errorf("got %s, want %s", got, c.text)
		}
		if bytes.Compare(previous, stored) >= 0 {
			t.Errorf("%s does not follow the value before it", c.text)
		}
		previous = stored
	}
}
