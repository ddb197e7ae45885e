package config

import (
	"fmt"

	"github.com/spf13/pflag"

	"skein/internal/base/reserve"
)

// Disk holds a worker's settings about its data volume.
type Disk struct {
	DiskReserve ReserveSize `koanf:"disk_reserve"`
}

// ReserveSize is a Size, 0 for the default, or the word "none".
type ReserveSize Size

const noReserve = -1

// UnmarshalText reads the text form.
func (s *ReserveSize) UnmarshalText(text []byte) error {
	if string(text) == "none" {
		*s = noReserve
		return nil
	}
	if err := (*Size)(s).UnmarshalText(text); err != nil {
		return fmt.Errorf("%w; the word none turns the reserve off", err)
	}
	return nil
}

// ReserveBytes returns the setting in the form of consensus.NodeConfig.
func (d *Disk) ReserveBytes() int64 {
	if d.DiskReserve == 0 {
		return reserve.Auto
	}
	return max(int64(d.DiskReserve), 0)
}

func diskFlags(fs *pflag.FlagSet) {
	fs.String("disk-reserve", "0", "space that is set aside for a full disk, for example 256MiB, or none; 0 for 64MiB, at most an eighth of the volume")
}
