package catalog

import "time"

// At returns t as the definition by which a scan reads the rows of a timestamp.
func (t *Table) At(timestamp uint64) *Table {
	past := *t
	past.AsOf, past.Draft = timestamp, true
	return &past
}

// TimeText spells a time as AS OF SYSTEM TIME takes it in every time zone.
func TimeText(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000000+00") }

// AsOfText spells the time of AsOf, whose upper 52 bits are microseconds.
func (t *Table) AsOfText() string { return TimeText(time.UnixMicro(int64(t.AsOf >> 12))) }
