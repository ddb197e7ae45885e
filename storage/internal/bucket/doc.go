// Package bucket writes the objects that hold cold rows, and reads ranges of them through a cache on the local disk.
//
// A request to a bucket takes tens of milliseconds, whatever its size. Readers therefore announce their ranges ahead
// (Client.Prefetch), and the Client fetches many at once, joins adjacent ones, and fetches no page twice at a time.
//
// # Invariants
//
//  1. An object never changes, and its name is never used again. A cached page therefore cannot be stale.
//  2. Each byte that a reader gets has passed a checksum, which also covers the object's name and the byte's position.
//  3. The disk cache is never synced and never trusted. A page that fails its checksum there is fetched again.
//  4. Each failure of the bucket is an error for which IsError is true, so that no caller takes it for local damage.
//  5. The package deletes no object.
package bucket
