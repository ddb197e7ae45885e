package flightproto

import (
	"skein/catalog"
	"skein/flightproto/internal/plancodec"
)

// EncodeDraft returns the draft field of a write: the table's definition if that is uncommitted, and otherwise nil.
func EncodeDraft(t *catalog.Table) ([]byte, error) { return plancodec.EncodeDraft(t) }

// DecodeDraft applies the draft field of a write to the stored table's definition.
func DecodeDraft(encoded []byte, stored *catalog.Table) (*catalog.Table, error) {
	return plancodec.DecodeDraft(encoded, stored)
}
