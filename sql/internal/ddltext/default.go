package ddltext

import (
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/sql/internal/sqltype"
)

// numberDefault writes a default that is a number as PostgreSQL does. The digits stay as they were written,
// and a constant that would be read as another type gets a cast. It reports false for other defaults.
func (p PostgreSQL) numberDefault(c *catalog.Column, n *pgquery.Node) (string, bool) {
	var digits, typeName string
	switch k := n.GetAConst(); {
	case k.GetIval() != nil:
		digits, typeName = strconv.Itoa(int(k.GetIval().Ival)), "integer"
	case k.GetFval() != nil:
		digits, typeName = k.GetFval().Fval, "numeric"
		if _, err := strconv.ParseInt(digits, 10, 32); err == nil {
			typeName = "integer"
		} else if _, err := strconv.ParseInt(digits, 10, 64); err == nil {
			typeName = "bigint"
		}
	case k.GetSval() != nil && sqltype.IsNumber(c.Type):
		digits, typeName = k.GetSval().Sval, p.TypeName(c.Type)
	default:
		return "", false
	}
	if strings.Trim(digits, "0123456789.") == "" && (typeName == "integer" || typeName == "numeric" && strings.Contains(digits, ".")) {
		return digits, true
	}
	if typeName == "numeric" && c.WrittenDefault == "" && c.Type.ID() == arrow.DECIMAL128 && !strings.HasPrefix(digits, "-") {
		return digits, true
	}
	return sqllex.QuoteString(digits) + "::" + typeName, true
}
