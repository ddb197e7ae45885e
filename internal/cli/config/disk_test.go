package config

import (
	"testing"

	"skein/internal/base/reserve"
)

func TestDiskReserve(t *testing.T) {
	var d Disk
	for text, want := range map[string]int64{"0": reserve.Auto, "none": 0, "8MiB": 8 << 20} {
		if err := d.DiskReserve.UnmarshalText([]byte(text)); err != nil || d.ReserveBytes() != want {
			t.Errorf("%s is %d bytes, want %d: %v", text, d.ReserveBytes(), want, err)
		}
	}
	for _, text := range []string{"-1", "lots", "5%"} {
		if d.DiskReserve.UnmarshalText([]byte(text)) == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
