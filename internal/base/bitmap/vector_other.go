//go:build !amd64

package bitmap

func keepVector(_, _ []int32, _ []byte) (done, kept int) { return 0, 0 }

func gatherVector(_, _ []byte, _ []int32) (done int) { return 0 }
