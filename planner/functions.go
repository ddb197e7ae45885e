package planner

// The internal packages ask the registry for the properties of functions. This import fills it. It stands here and not
// in those packages, so that they compile at the same time as the families.
import _ "skein/internal/exec/scalar/families"
