package flightproto

import "google.golang.org/grpc/mem"

// frames pools what gRPC reads frames into. Its own pool clears each buffer, which for
// rows is as much work as copying them.
type frames struct{}

// Get implements mem.BufferPool.
func (frames) Get(length int) *[]byte {
	if length <= 4<<10 { // gRPC's own pool serves these sizes
		return mem.DefaultBufferPool().Get(length)
	}
	return bodyPool.Get(length)
}

// Put implements mem.BufferPool.
func (frames) Put(b *[]byte) {
	if cap(*b) < 1<<smallestBody {
		mem.DefaultBufferPool().Put(b)
		return
	}
	bodyPool.Put(b)
}
