package mirror

import (
	"testing"
	"time"

	"skein/cmd/skein/internal/pgsource"
)

func TestWatermarkOfProbes(t *testing.T) {
	type probe struct {
		taken, now, oldest int64
		writers            []string
		want               int64
	}
	for name, probes := range map[string][]probe{
		"idle":             {{100, 100, 100, nil, 100}, {101, 101, 101, nil, 101}},
		"long transaction": {{100, 100, 70, nil, 70}, {110, 110, 70, nil, 70}, {120, 120, 120, nil, 120}},
		"clock ahead":      {{100, 5000, 4990, nil, 90}},
		"clock behind":     {{100, 60, 55, nil, 55}},
		"clock set back":   {{100, 100, 100, nil, 100}, {101, 61, 61, nil, 61}},
		"hidden start":     {{100, 100, 100, nil, 100}, {110, 110, 110, []string{"7"}, 100}, {120, 120, 120, []string{"7"}, 100}, {130, 130, 130, nil, 130}},
		"busy and hidden":  {{100, 100, 100, []string{"7"}, 50}, {110, 110, 110, []string{"8"}, 100}, {120, 120, 120, []string{"9"}, 110}},
		"prepared":         {{100, 100, 70, nil, 70}, {110, 110, 110, []string{"7"}, 70}},
	} {
		w := newWatermark(time.Unix(50, 0))
		for i, p := range probes {
			w.note(pgsource.Activity{Now: time.Unix(p.now, 0), OldestStart: time.Unix(p.oldest, 0), Writers: p.writers}, time.Unix(p.taken, 0), 1)
			if w.time.Unix() != p.want || w.complete.Unix() != 50 {
				t.Errorf("%s: probe %d has the time %d, want %d; complete until %d", name, i, w.time.Unix(), p.want, w.complete.Unix())
			}
		}
	}
}
