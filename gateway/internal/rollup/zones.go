package rollup

import (
	"cmp"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/planner"
)

// Settled returns an instant such that no row from the given instant on has an earlier period. The two differ if the
// writers may use another zone than the view, and around a change of the clocks.
func (p *Periods) Settled(instant time.Time) (time.Time, error) {
	var lag time.Duration
	for _, o := range p.origins {
		behind, _, err := o.skew(instant, p.view.View.Refresh.Zone)
		if err != nil {
			return instant, err
		}
		lag = max(lag, behind)
	}
	return instant.Add(-lag), nil
}

// skew returns how far the time of a row of an instant may be behind or ahead of the one that periodAt assumes.
func (o origin) skew(instant time.Time, viewZone string) (behind, ahead time.Duration, _ error) {
	for _, zone := range o.zones(viewZone) {
		assumedZone := zone
		if isLocal(o.rowTime()) {
			assumedZone = zoneNamed(viewZone)
		}
		actual, err := offsetsAround(zone, instant)
		if err != nil {
			return 0, 0, err
		}
		assumed, err := offsetsAround(assumedZone, instant)
		if err != nil {
			return 0, 0, err
		}
		behind, ahead = max(behind, slices.Max(assumed)-slices.Min(actual)), max(ahead, slices.Max(actual)-slices.Min(assumed))
	}
	return behind, ahead, nil
}

// zones returns the zones that the period names, and those in which a time without a zone may have been written.
func (o origin) zones(viewZone string) (zones []planner.Expr) {
	planner.ContainsExpr(o.period, func(e planner.Expr) bool {
		if c, ok := e.(*planner.Call); ok && c.Func == "timezone" {
			zones = append(zones, c.Args[0])
		}
		return false
	})
	if !isLocal(o.rowTime()) {
		return zones
	}
	if o.table.TTL != nil {
		zones = append(zones, zoneNamed(o.table.TTL.Zone))
	}
	return append(zones, zoneNamed(viewZone), zoneNamed("UTC"))
}

// offsetsAround returns how far a zone is ahead of UTC a day before an instant, and a day after it.
func offsetsAround(zone planner.Expr, instant time.Time) (offsets []time.Duration, _ error) {
	for _, at := range []time.Time{instant.Add(-24 * time.Hour), instant.Add(24 * time.Hour)} {
		local, err := exec.EvalConst(wallClock(zone, at))
		if err != nil {
			return nil, err
		}
		micros, _ := local.Value.(int64) // periodAt refuses a NULL zone.
		offsets = append(offsets, time.Duration(micros-at.UnixMicro())*time.Microsecond)
	}
	return offsets, nil
}

func isLocal(e planner.Expr) bool {
	stamp, ok := e.Type().(*arrow.TimestampType)
	return !ok || stamp.TimeZone == ""
}

func zoneNamed(name string) planner.Expr {
	return &planner.Literal{Value: cmp.Or(name, "UTC"), DataType: catalog.Text}
}

func wallClock(zone planner.Expr, instant time.Time) planner.Expr {
	at := &planner.Literal{Value: instant.UnixMicro(), DataType: catalog.TimestampTZ}
	return &planner.Call{Func: "timezone", Args: []planner.Expr{zone, at}, DataType: catalog.Timestamp}
}
