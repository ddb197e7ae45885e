package metastore

import "skein/catalog"

// The commands that publish and lift the bounds of tablets. Both answer with a TableReply, may be repeated, and need the
// gate compat.TabletBounds.
const (
	CmdPublishBounds = "publish_bounds"
	CmdLiftBounds    = "lift_bounds"
)

// PublishBounds lets queries skip tablets by bounds that the tablets' logs already enforce. It ignores the bounds of an
// unknown tablet, and those whose number has been published or lifted before.
type PublishBounds struct {
	Bounds []*catalog.TabletBounds `json:"bounds"`
}

func (PublishBounds) Command() string { return CmdPublishBounds }

// LiftBounds withdraws the bounds of some tablets, in one metadata version.
type LiftBounds struct {
	Tablets []Lifting `json:"tablets"`
}

func (LiftBounds) Command() string { return CmdLiftBounds }

// Lifting withdraws the bounds of a tablet up to a number, whether or not they have been published yet.
type Lifting struct {
	Tablet catalog.TabletID `json:"tablet"`
	Number uint64           `json:"number"`
}

// IsDue reports whether the lifting has yet to happen. last is the tablet's last bounds, or nil.
func (l Lifting) IsDue(last *catalog.TabletBounds) bool {
	return last == nil || last.Number < l.Number || last.Number == l.Number && last.InForce()
}

// BoundsOf returns the last bounds of a tablet, which may have been lifted, or nil.
func BoundsOf(s *MetaSnapshot, id catalog.TabletID) *catalog.TabletBounds {
	bounds, _ := boundsList.Find(s.Bounds, id)
	return bounds
}
