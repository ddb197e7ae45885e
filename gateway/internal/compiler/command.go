package compiler

import (
	"cmp"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
	"skein/sql"
	"skein/sql/bind"
)

// commandOf returns the name that PostgreSQL gives a statement in its command tag. It also reports whether
// a row count follows the name.
func commandOf(s *sql.Statement, bound bind.Statement) (name string, counted bool) {
	lexer := sqllex.New(s.Text[s.Start:s.End])
	next := func() string { return strings.ToUpper(lexer.Next().Text) }
	verb := next()
	bound = bind.Described(bound)
	if name := countedCommand(bound); name != "" && verb != "CALL" && verb != "COPY" && verb != "REFRESH" && verb != "SHOW" {
		return name, true
	}
	switch verb {
	case "COPY":
		return verb, true
	case "CREATE", "ALTER", "DROP", "REFRESH", "UNDROP", "RESTORE":
		object := next()
		for slices.Contains(objectModifiers, object) {
			object = next()
		}
		for word := next(); continuesObject(s, object+" "+word); word = next() {
			object += " " + word
		}
		if _, ok := bound.(*bind.CreateTableAs); ok && object == "TABLE" {
			object = "TABLE AS"
		} else if s.Tree.GetCreateExtensionStmt() != nil { // CREATE LANGUAGE without a handler means this too.
			object = "EXTENSION"
		}
		return verb + " " + cmp.Or(commandNames[object], object), false
	case "DISCARD":
		what := next()
		return verb + " " + cmp.Or(commandNames[what], what), false
	}
	switch tree := s.Tree; {
	case tree.GetGrantRoleStmt() != nil:
		return verb + " ROLE", false
	case tree.GetConstraintsSetStmt() != nil:
		return "SET CONSTRAINTS", false
	case tree.GetDeallocateStmt().GetIsall():
		return "DEALLOCATE ALL", false
	case tree.GetClosePortalStmt() != nil && tree.GetClosePortalStmt().Portalname == "":
		return "CLOSE CURSOR ALL", false
	}
	return cmp.Or(commandNames[verb], verb), false
}

// continuesObject reports whether some words are the name of a kind of object, or its first words.
func continuesObject(s *sql.Statement, words string) bool {
	if words == "USER MAPPING" { // A user may be called mapping.
		return s.Tree.GetDropUserMappingStmt() != nil
	}
	return slices.ContainsFunc(longObjects, func(name string) bool { return strings.HasPrefix(name+" ", words+" ") })
}

// longObjects are the kinds of objects whose names have several words.
var longObjects = []string{
	"ACCESS METHOD", "DEFAULT PRIVILEGES", "EVENT TRIGGER", "FOREIGN DATA WRAPPER", "FOREIGN TABLE", "MATERIALIZED VIEW", "OPERATOR CLASS", "OPERATOR FAMILY",
	"TEXT SEARCH CONFIGURATION", "TEXT SEARCH DICTIONARY", "TEXT SEARCH PARSER", "TEXT SEARCH TEMPLATE",
}

// objectModifiers are the words between CREATE and the kind of object.
var objectModifiers = strings.Fields("OR REPLACE GLOBAL LOCAL TEMP TEMPORARY UNLOGGED UNIQUE RECURSIVE TRUSTED PROCEDURAL")

// commandNames maps the keywords that have a different name in a command tag.
var commandNames = map[string]string{
	"USER": "ROLE", "GROUP": "ROLE", "TEMPORARY": "TEMP", "ANALYSE": "ANALYZE", "END": "COMMIT", "ABORT": "ROLLBACK",
	"START": "START TRANSACTION", "TRUNCATE": "TRUNCATE TABLE", "LOCK": "LOCK TABLE", "REASSIGN": "REASSIGN OWNED",
	"DECLARE": "DECLARE CURSOR", "CLOSE": "CLOSE CURSOR", "SECURITY": "SECURITY LABEL",
}

// countedCommand returns the name of a statement whose tag has a row count, or "".
func countedCommand(bound bind.Statement) string {
	switch b := bound.(type) {
	case *bind.Query, *bind.LockRows:
		return "SELECT"
	case *bind.CreateTableAs:
		if !b.NoData {
			return "SELECT"
		}
	case *bind.Insert:
		return "INSERT 0"
	case *bind.Update:
		return "UPDATE"
	case *bind.Delete:
		return "DELETE"
	case *bind.Merge:
		return "MERGE"
	case *bind.ModifyingWith:
		return countedCommand(b.Steps[b.Main].Statement)
	case *bind.Fetch:
		return "FETCH"
	case *bind.Move:
		return "MOVE"
	}
	return ""
}
