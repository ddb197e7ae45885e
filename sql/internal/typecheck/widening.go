package typecheck

import "skein/internal/base/compat"

// Widening is shared by the binders of one statement. It concerns the two forms whose types are wider than in release 0.6:
// a shared column of USING, and a numeric field of extract that may be infinite.
type Widening struct {
	// Off gives the forms the types of release 0.6.
	Off bool
	// Used says that a form has got its wider type.
	Used bool
}

// WidensTypes is Reporter.FollowsVersion for those forms. Stored SQL follows its version alone.
func (c *Checker) WidensTypes(gate compat.Gate) bool {
	if c.Widening == nil || c.report.Statement().IsStored() {
		return c.report.FollowsVersion(gate)
	}
	widens := !c.Widening.Off && c.report.FollowsVersion(gate)
	c.Widening.Used = c.Widening.Used || widens
	return widens
}
