package dialect

import (
	"strings"

	"skein/internal/base/sqllex"
)

// VariablePrefix begins the name of the custom setting that holds a variable.
const VariablePrefix = "variable."

// variable rewrites
//
//	SET VARIABLE name {= | TO} expression    SELECT expression
//	RESET VARIABLE name                      RESET variable.name
func variable(c cursor) (Form, []Edit) {
	verb := c
	if !c.skip("variable") {
		return Plain, nil
	}
	keyword := c.Token
	if c.next(); c.Kind != sqllex.Word && c.Kind != sqllex.QuotedName {
		return Plain, nil
	}
	switch sign := c.next(); {
	case verb.word() == "reset":
		return Plain, []Edit{{From: keyword.Start, To: keyword.End(), Text: VariablePrefix}}
	case sign == "to":
		return SetVariable, []Edit{{From: verb.Start, To: c.End(), Text: "SELECT "}}
	case strings.HasPrefix(sign, "="):
		return SetVariable, []Edit{{From: verb.Start, To: c.Start + len("="), Text: "SELECT "}}
	}
	return Plain, nil
}

// VariableName returns the name in the SET VARIABLE with which sql begins.
func VariableName(sql string) string {
	c := cursor{lexer: sqllex.New(sql)}
	c.skip("set", "variable")
	c.next()
	return strings.Join(sqllex.SplitName(c.Text), "")
}
