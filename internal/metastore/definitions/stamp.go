package definitions

import (
	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/tableset"
)

// StampOf returns the id of the metastore.Stamp that covers a record, or false if the record is no definition.
func StampOf(t journal.Touch) (id uint64, ok bool) {
	switch t.Kind {
	case recordSequence, recordObject:
		return t.Number, true
	case recordSchema, recordComments, recordUser, recordPolicy:
		return metastore.SharedStamp, true
	}
	return t.Number, tableset.IsRelation(t.Kind) && !metastore.IsInternal(catalog.TableID(t.Number))
}
