package arrowconv

import (
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
)

// zoneKey has the session's time zone, in the metadata of a result's field that holds TIMESTAMPTZ values.
const zoneKey = "skein.time_zone"

// WithZone adds a session's time zone to the metadata of a field that holds TIMESTAMPTZ values, so that a client can
// show local times. The field's type keeps its own zone, because programs rely on it. The zone "" is the default, UTC.
func WithZone(f arrow.Field, zone string) arrow.Metadata {
	if zone == "" || !hasInstants(f.Type) {
		return f.Metadata
	}
	return arrow.NewMetadata(append([]string{zoneKey}, f.Metadata.Keys()...), append([]string{arrowZone(zone)}, f.Metadata.Values()...))
}

func hasInstants(dt arrow.DataType) bool {
	if t, ok := dt.(*arrow.TimestampType); ok {
		return t.TimeZone != ""
	}
	return slices.ContainsFunc(coltype.Parts(dt), hasInstants)
}

// arrowZone spells a session's zone as Arrow does: a name of the tz database, or else the present offset east of UTC.
// Arrow's offsets have no seconds.
func arrowZone(name string) string {
	if _, err := time.LoadLocation(name); err == nil {
		return name
	}
	zone, _ := casts.NewZone(name) // SET has checked the name.
	return time.Now().In(zone.Location).Format("-07:00")
}
