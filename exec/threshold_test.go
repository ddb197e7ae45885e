package exec

import (
	"testing"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/vec"
)

// TestBatchThresholdsAreTheBufferSizes keeps the sizes at which batches are cut equal to those that buffers are made for.
func TestBatchThresholdsAreTheBufferSizes(t *testing.T) {
	if threshold.Shrunk() {
		t.Skip("the thresholds are shrunk")
	}
	if rows, bytes := threshold.BatchRows.Int(), threshold.BatchBytes.Int(); rows != columnar.BatchRows || bytes != vec.BatchBytes {
		t.Errorf("batches are cut at %d rows and %d bytes, want %d and %d", rows, bytes, columnar.BatchRows, vec.BatchBytes)
	}
}
