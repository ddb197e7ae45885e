package backup

import "runtime"

// ballastBytes is how much more garbage may gather between two collections.
const ballastBytes = 64 << 20

// holdBallast makes the garbage collector run less often until release is called. Rows pass through a live heap of about
// 10 MiB, which would be collected after every few batches. A higher GOGC would also multiply the memory of a replay.
// The ballast is never touched, so it need not be resident.
func holdBallast() (release func()) {
	ballast := make([]byte, ballastBytes)
	return func() { runtime.KeepAlive(ballast) }
}
