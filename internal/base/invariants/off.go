//go:build !assertions

package invariants

// Enabled is true in a build with the tag "assertions".
const Enabled = false
