//go:build !linux

package disk

// BootID is unknown here: every stop without Close counts as a power failure.
func BootID() string { return "" }
