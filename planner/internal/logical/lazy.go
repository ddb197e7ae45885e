package logical

// LazyText is the Value of a text Literal that is costly to compute, such as a list of all relations. The function
// that takes it as its last argument reads only the parts that it needs. A worker receives the whole text.
type LazyText interface {
	// String describes the text for EXPLAIN.
	String() string
	// Identity is the same for two values of one statement only if their texts are equal.
	Identity() string
	// Text computes the whole text.
	Text() (string, error)
	// Total reports whether the function that takes the text has a result for all other arguments.
	Total() bool
}

// LazyArgument returns the LazyText that a call takes, or nil.
func LazyArgument(c *Call) (text LazyText) {
	if len(c.Args) > 0 {
		if l, ok := c.Args[len(c.Args)-1].(*Literal); ok {
			text, _ = l.Value.(LazyText)
		}
	}
	return text
}
