package flightproto

import (
	"skein/catalog"
	"skein/flightproto/internal/plancodec"
)

// EncodeDraft returns the field draft of a write to a table. It is nil unless the table is a draft.
func EncodeDraft(t *catalog.Table) ([]byte, error) { return plancodec.EncodeDraft(t) }

// DecodeDraft lays the field draft of a write over the stored table.
func DecodeDraft(encoded []byte, stored *catalog.Table) (*catalog.Table, error) {
	return plancodec.DecodeDraft(encoded, stored)
}
