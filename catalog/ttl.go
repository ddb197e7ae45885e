package catalog

import "github.com/apache/arrow-go/v18/arrow"

// Names of table options. HistoryRetentionSetting also names the cluster setting.
const (
	HistoryRetentionSetting = "history_retention"
	TTLOption               = "ttl"
	TTLColumnOption         = "ttl_column"
	TTLZoneOption           = "ttl_time_zone"
)

// TTL says when the rows of a table expire: once a column is earlier than the current time
// minus an interval. No part of the interval is negative.
type TTL struct {
	// Column is the id of a column whose type satisfies CanExpireBy.
	Column int   `json:"column"`
	Months int32 `json:"months,omitempty"`
	Days   int32 `json:"days,omitempty"`
	Nanos  int64 `json:"nanos,omitempty"`
	// Zone is the time zone in which days and months are counted, and in which a column
	// without a time zone is read. "" is UTC.
	Zone string `json:"zone,omitempty"`
}

// Interval returns the time after which rows expire.
func (t *TTL) Interval() arrow.MonthDayNanoInterval {
	return arrow.MonthDayNanoInterval{Months: t.Months, Days: t.Days, Nanoseconds: t.Nanos}
}

// CanExpireBy reports whether a column of a type can be the column of a TTL.
func CanExpireBy(dt arrow.DataType) bool {
	return dt.ID() == arrow.TIMESTAMP || dt.ID() == arrow.DATE32
}
