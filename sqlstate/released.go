package sqlstate

import (
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// This file is the one place that derives fields from an error's code and text. Two sources have no fields: the nodes of
// releases up to 0.6, and the results in a tablet's log, whose wording all replicas must share.

const quotedName = `("(?:[^"\\]|\\.)*")`

var (
	namedObject = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`\b(constraint|table|relation|column) ` + quotedName)
	})
	failedExpression = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(The error is in a generated column of table|The error is in check constraint|Index) ` + quotedName)
	})
)

// ParseFields returns the fields of an error that has arrived without them.
func ParseFields(e *Error) Fields {
	if reason, o := parseReason(e); reason != "" {
		return e.Because(reason, o).Fields
	}
	return Fields{}
}

func parseReason(e *Error) (Reason, Object) {
	switch {
	case e.Code == NotNullViolation:
		return NullValue, ParseObject(e.Message)
	case e.Code == CheckViolation:
		return FailedCheck, ParseObject(e.Message)
	case e.Code == UniqueViolation:
		return DuplicateKey, ParseObject(e.Message)
	case e.Code == ForeignKeyViolation && strings.HasPrefix(e.Message, "update or delete on table"):
		return StillReferenced, ParseObject(e.Message)
	case e.Code == ForeignKeyViolation:
		return MissingParent, ParseObject(e.Message)
	case e.Code == InsufficientPrivilege && strings.Contains(e.Message, "violates row-level security policy"):
		return FailedPolicy, ParseObject(e.Message)
	case e.Code == SerializationFailure && strings.HasPrefix(e.Detail, "Key ("):
		return HeldKey, Object{}
	case e.Code.isOfData():
		return parseExpression(e.Detail)
	}
	return "", Object{}
}

func parseExpression(detail string) (Reason, Object) {
	found := failedExpression().FindStringSubmatch(detail)
	if found == nil {
		return BadValue, Object{}
	}
	name, _ := strconv.Unquote(found[2]) // Without a name, the error counts as one of any constraint.
	switch {
	case strings.HasSuffix(found[1], "table"):
		return InGenerated, Object{Table: name}
	case strings.HasSuffix(found[1], "constraint"):
		return InCheck, Object{Constraint: name}
	}
	return InIndex, Object{Constraint: name}
}

// ParseObject returns the names in the message of a violated constraint. Of two tables, the second has the constraint.
func ParseObject(message string) (o Object) {
	fields := map[string]*string{"constraint": &o.Constraint, "table": &o.Table, "relation": &o.Table, "column": &o.Column}
	for _, found := range namedObject().FindAllStringSubmatch(message, -1) {
		if name, err := strconv.Unquote(found[2]); err == nil {
			*fields[found[1]] = name
		}
	}
	return o
}
