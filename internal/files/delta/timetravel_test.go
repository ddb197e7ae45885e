package delta

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"skein/internal/files/lake"
	"skein/sqlstate"
)

func (d *table) commitAt(version int, ms int64, actions ...string) {
	d.commit(version, actions...)
	if err := os.Chtimes(d.path(version, "json"), time.Time{}, time.UnixMilli(ms)); err != nil {
		d.Fatal(err)
	}
}

// expectTimes checks the version or the SQLSTATE of some times.
func (d *table) expectTimes(want map[int64]string) {
	d.Helper()
	cache := lake.NewCache(1 << 20)
	for ms, want := range want {
		found, err := Open(d.Context(), d.store, lake.Request{Path: d.dir, Time: time.UnixMilli(ms), Cache: cache})
		got := fmt.Sprint(sqlstate.CodeOf(err))
		if err == nil {
			snapshot, err := found.Load(d.Context())
			if err != nil {
				d.Fatal(err)
			}
			got = strings.TrimPrefix(snapshot.Label, "version ")
		}
		if got != want {
			d.Errorf("at %d: got %s (%v), want %s", ms, got, err, want)
		}
	}
}

func stamp(ms int) string { return fmt.Sprintf(`{"commitInfo": {"inCommitTimestamp": %d}}`, ms) }

func withStamps(properties string) string {
	return strings.Replace(metaData("integer"), `"format"`, `"configuration": {"delta.enableInCommitTimestamps": "true"`+properties+`}, "format"`, 1)
}

func TestFileTimesAscend(t *testing.T) {
	d := newTable(t)
	d.commitAt(0, 1000, version1, metaData("integer"))
	d.commitAt(1, 3000, add("1"))
	d.commitAt(2, 2000, add("2"))
	d.commitAt(3, 3000, stamp(1), add("3")) // The table has not enabled it.
	d.expectTimes(map[int64]string{999: "55000", 1000: "0", 2999: "0", 3000: "1", 3001: "2", 3002: "3", 9000: "3"})
}

func TestTimesOfACleanedLog(t *testing.T) {
	d := newTable(t)
	for version := 1; version <= 3; version++ {
		d.commitAt(version, int64(version)*1000, add(fmt.Sprint(version)))
	}
	d.write(d.path(2, "checkpoint.parquet"), version1, metaData("integer"), add("1"), add("2"))
	d.expectTimes(map[int64]string{1999: "55000", 2000: "2", 3000: "3"})
	found, err := Open(t.Context(), d.store, lake.Request{Path: d.dir})
	if err != nil {
		t.Fatal(err)
	}
	if h, err := found.History(t.Context(), "snapshots"); err != nil || fmt.Sprint(h.Rows) != "[[2 2000000 <nil> <nil>] [3 3000000 <nil> <nil>]]" {
		t.Errorf("got %v, %v", h, err)
	}
}

func TestInCommitTimestamps(t *testing.T) {
	d := newTable(t)
	d.commitAt(0, 9000, stamp(1000), version1, withStamps(""))
	d.commitAt(1, 9000, stamp(2000), add("1"))
	d.expectTimes(map[int64]string{999: "55000", 1999: "0", 2000: "1"})

	d.commitAt(0, 1000, version1, metaData("integer"))
	d.commitAt(1, 9000, add("1"))
	d.commitAt(2, 1, stamp(3000), withStamps(`, "delta.inCommitTimestampEnablementVersion": "2", "delta.inCommitTimestampEnablementTimestamp": "3000"`))
	d.commitAt(3, 1, stamp(4000), add("2"))
	d.expectTimes(map[int64]string{999: "55000", 2999: "0", 3000: "2", 3999: "2", 4000: "3", 9000: "3"})

	d.commit(4, add("3"))
	d.commit(5, stamp(6000), add("4"))
	d.expectTimes(map[int64]string{5000: "XX001"})
}
