package plantest

// Package planner fills the registry of functions in a program. The tests of its internal packages do not import it.
import _ "skein/internal/exec/scalar/families"
