//go:build !(linux || darwin || freebsd)

package mem

// volumeOf cannot measure here: only a failed write shows a full volume.
func volumeOf(string) (volume, error) { return volume{}, nil }
