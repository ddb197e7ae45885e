//go:build !linux

package cpusched

// YieldThread implements Runtime. It is only a hint, and has an effect only on Linux.
func (*goRuntime) YieldThread() {}
