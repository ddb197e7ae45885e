package definitions

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

// checkNewMember refuses a function that its extension already has in any schema.
func checkNewMember(s *Set, o *catalog.Object) *sqlstate.Error {
	name := o.ExtensionName()
	if name != "" && o.ID == 0 && slices.ContainsFunc(s.objects.find(tableset.InExtension(name)), o.SameSignature) {
		return sqlstate.New(sqlstate.DuplicateObject, "extension %q already exists", name)
	}
	return nil
}
