//go:build !(linux || darwin || freebsd)

package exec

// volumeOf cannot measure here: only a failed write shows a full volume.
func volumeOf(string) (volume, error) { return volume{}, nil }
