package backup

import (
	"io"
	"testing"
	"time"

	"skein/internal/base/compat"
	"skein/internal/metastore"
)

func TestLocationsOfReleasesGetNoDeletionsUnasked(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for _, tc := range []struct {
		name             string
		manifests        []string
		latest           *manifest
		flag, eraseAfter time.Duration // The flag is -1 if it is not given.
		allows, notes    bool
	}{
		{"a new location", nil, nil, -1, month, true, false},
		{"a new location with 0", nil, nil, 0, 0, true, false},
		{"a released location", []string{"a"}, &manifest{}, -1, 0, false, true},
		{"a released location with 0", []string{"a"}, &manifest{}, 0, 0, false, false},
		{"a released location with a period", []string{"a"}, &manifest{}, time.Hour, time.Hour, true, false},
		{"the backup after that", []string{"a"}, &manifest{AllowsDeletions: true}, -1, month, true, false},
		{"unreadable manifests", []string{"a"}, nil, -1, 0, false, true},
	} {
		b := newBackup(Options{EraseAfter: month, Status: io.Discard})
		if tc.flag >= 0 {
			b.EraseAfter, b.EraseAfterGiven = tc.flag, true
		}
		b.to, b.meter = &location{manifests: tc.manifests}, b.startMeter("backup", 0)
		b.chooseLayout(tc.latest, &metastore.MetaSnapshot{Compatibility: compat.Cluster{Active: 7}})
		b.meter.Stop()
		if b.EraseAfter != tc.eraseAfter || b.allowsDeletions != tc.allows || len(b.noted) > 0 != tc.notes {
			t.Errorf("%s: rows are erased after %s, deletions are allowed: %t, notes: %v", tc.name, b.EraseAfter, b.allowsDeletions, b.noted)
		}
	}
}
