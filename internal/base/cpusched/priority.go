package cpusched

// The range of a statement's CPU weight.
const (
	MinWeight     = 1
	DefaultWeight = 100
	MaxWeight     = 10000
)

// Priority is a task's claim to the processors. The zero value is that of an ordinary query.
type Priority struct {
	// Weight sets the task's share in relation to other tasks. 0 is DefaultWeight, and other
	// values are clamped to the range.
	Weight int
	// Background puts the task behind all queries.
	Background bool
}
