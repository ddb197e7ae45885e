package metastore

// Request is the argument of a meta group command or of a call to a node. It is encoded as JSON.
type Request interface {
	// Command returns the wire name.
	Command() string
}
