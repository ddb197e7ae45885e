// Package app runs Skein's processes: it opens their ports, starts their components in order and stops them in reverse.
//
// It is the only package that wires a gateway and a worker together, and must hold no logic of either.
package app
