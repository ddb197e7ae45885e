package bind

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner"
	"skein/sql/internal/infobind"
	"skein/sql/internal/querybind"
	"skein/sql/internal/typecheck"
)

// CastIn returns the cast of e to dt in a session with the given time zone.
func CastIn(zone string, e planner.Expr, dt arrow.DataType) planner.Expr {
	return typecheck.CastIn(zone, e, dt)
}

// MaxTableRefs bounds how many FROM entries one statement may expand to.
const MaxTableRefs = querybind.MaxTableRefs

// Catalog answers what the binder asks about tables.
type Catalog = querybind.Catalog

// Session is what binding takes from the client's session. The zero value is that of
// a client that has set nothing.
type Session = querybind.Session

// ObjectCatalog is a Catalog that knows objects by their identifiers in pg_catalog.
type ObjectCatalog = infobind.ObjectCatalog

// SettingCatalog is a Catalog that knows the session's settings.
type SettingCatalog = infobind.SettingCatalog

// ObjectText is a text that belongs to an object.
type ObjectText = infobind.ObjectText

// ViewCatalog is a Catalog that has views.
type ViewCatalog = querybind.ViewCatalog

// AccessCatalog is a Catalog that enforces privileges.
type AccessCatalog = querybind.AccessCatalog

// PrivilegeQuestion is a call of a function such as has_table_privilege.
type PrivilegeQuestion = infobind.PrivilegeQuestion
