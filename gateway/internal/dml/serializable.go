package dml

import (
	"skein/gateway/internal/compiler"
	"skein/sql"
	"skein/sql/bind"
)

// dependsOnRows reports whether what a statement writes may depend on stored rows. Under SERIALIZABLE it then needs a
// transaction, whose commit checks those rows.
func dependsOnRows(st *compiler.Statement) bool {
	switch b := st.Bound.Statement.(type) {
	case *sql.Insert:
		return scans(b.Source) > 0 || b.Conflict != nil || b.Check != nil || b.Returning != nil || st.OwnReads != nil
	case *sql.Update, *sql.Delete, *bind.Merge, *bind.ModifyingWith:
		return true
	}
	return false
}
