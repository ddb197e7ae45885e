package sweepstate

// The calls of an operator, which any worker with a bucket runs. Each answers a Done.
const (
	CallResume = "resume_sweep"
	CallPin    = "pin_objects"
	CallUnpin  = "unpin_objects"
)

// Resume ends a conflict or a suspension.
type Resume struct{}

// Command implements metastore.Request.
func (Resume) Command() string { return CallResume }

// Pin keeps the objects that are in the bucket now.
type Pin struct {
	Name string `json:"name"`
}

// Command implements metastore.Request.
func (Pin) Command() string { return CallPin }

// Unpin removes a pin.
type Unpin struct {
	Name string `json:"name"`
}

// Command implements metastore.Request.
func (Unpin) Command() string { return CallUnpin }

// Done answers a call.
type Done struct {
	Count   int64  `json:"count"`   // of the sweeps resumed, the objects pinned, or the pins removed
	Version uint64 `json:"version"` // of the metadata afterwards
}
