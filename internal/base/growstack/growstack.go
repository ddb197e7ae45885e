// Package growstack spares short-lived goroutines the repeated growth of their stacks.
//
// The runtime doubles a stack that is too small, and adjusts each of its frames. A goroutine that
// runs operators would do so three or four times, each time with more frames.
package growstack

// frameBytes makes the runtime choose a stack of 16 KiB, which most queries do not exceed.
const frameBytes = 10 << 10

// Now grows the caller's stack in one step. Call it while the stack has few frames.
//
//go:noinline
func Now() {
	var frame [frameBytes]byte
	keep(&frame)
}

//go:noinline
func keep(*[frameBytes]byte) {}
