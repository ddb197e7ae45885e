// Package mem accounts for the memory and the spill space that operators use.
//
// A Budget is a limit in a hierarchy, such as a query within a user within a node. An
// Account is one operator's part of a budget. Operators reserve memory before they allocate it, usually
// through Grow. An operator whose reservation fails spills, overflows to mapped files,
// or fails the query.
//
// Package exec publishes Budget and Account. Operations that only the engine needs are
// therefore functions, not methods.
package mem
