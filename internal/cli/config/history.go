package config

import (
	"fmt"

	"github.com/spf13/pflag"
)

// History holds a worker's settings about the past versions of rows.
type History struct {
	// HistoryMinFree is the free share of the volume, in percent, below which history is garbage-collected early.
	HistoryMinFree int `koanf:"history_min_free"`
}

func historyFlags(fs *pflag.FlagSet) {
	fs.Int("history-min-free", 20, "percent of the data volume that must be free, or the oldest history is removed; 0 for never")
}

func (h *History) validate() error {
	if h.HistoryMinFree < 0 || h.HistoryMinFree > 100 {
		return fmt.Errorf("history_min_free is %d; give a percentage from 0 to 100", h.HistoryMinFree)
	}
	return nil
}
