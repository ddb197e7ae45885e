package consistency

import "skein/catalog"

// The steps of the sweep of the bucket, which the meta group's leader sends. They need the gate compat.ColdRows.
const (
	ListObjects  Step = "list_objects"  // Return the page of the worker's objects that follows Object.
	VerifyObject Step = "verify_object" // Read Object whole. The Status is Consistent or Corrupt.
)

// Object is an object of the bucket that a replica holds.
type Object struct {
	Tablet catalog.TabletID `json:"tablet"`
	Name   string           `json:"name"`
	// Size is 0 unless the tablet's log names the object.
	Size int64 `json:"size,omitempty"`
}

// ObjectPage answers ListObjects.
type ObjectPage struct {
	// Settled has storage.Objects.Settled for the open, healthy replicas that the page covers in whole or in part.
	Settled map[catalog.TabletID]uint64 `json:"settled,omitempty"`
	Held    []Object                    `json:"held,omitempty"` // by tablet and name
	// More says that another page follows the last of Held.
	More bool `json:"more,omitempty"`
}
