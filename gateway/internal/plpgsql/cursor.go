package plpgsql

import (
	"slices"
	"strings"

	"skein/sqlstate"
)

// startsCursor reports whether the next token is a variable that stands alone or has arguments.
func (p *parser) startsCursor() bool {
	v, _ := p.scope.Find([]string{p.peek().name()})
	return v != nil && (p.ahead(1).is("loop", ";", "into") || v.Cursor != nil && p.ahead(1).is("("))
}

func (p *parser) cursorVariable() *Variable {
	name := p.dottedName()
	v, parts := p.scope.Find(name)
	if parts != len(name) {
		p.fail(sqlstate.SyntaxError, "%q is not a known variable", strings.Join(name, "."))
	}
	return v
}

// cursorCall reads a cursor variable and its arguments, which a keyword or a symbol must follow if the cursor has a query.
func (p *parser) cursorCall(end string) CursorCall {
	call := CursorCall{Variable: p.cursorVariable()}
	switch {
	case call.Cursor == nil:
	case call.Cursor.Parameters == nil && !p.peek().is(end):
		p.fail(sqlstate.SyntaxError, "cursor %q has no arguments", call.Name)
	case call.Cursor.Parameters == nil:
	case !p.accept("("):
		p.fail(sqlstate.SyntaxError, "cursor %q has arguments", call.Name)
	default:
		call.Arguments = p.cursorArguments(call.Variable)
	}
	return call
}

func (p *parser) cursorArguments(v *Variable) []*SQL {
	parameters := v.Cursor.Parameters
	arguments := make([]*SQL, len(parameters))
	for i := range arguments {
		if i > 0 && !p.accept(",") {
			p.fail(sqlstate.SyntaxError, "not enough arguments for cursor %q", v.Name)
		}
		at := i
		if p.ahead(1).is(":=", "=>") {
			name := p.identifier()
			p.next()
			at = slices.IndexFunc(parameters, func(parameter *Variable) bool { return parameter.Name == name })
			if at < 0 {
				p.fail(sqlstate.SyntaxError, "cursor %q has no argument named %q", v.Name, name)
			}
		}
		if arguments[at] != nil {
			p.fail(sqlstate.SyntaxError, "value for parameter %q of cursor %q specified more than once", parameters[at].Name, v.Name)
		}
		arguments[at] = p.expression(")", ",")
	}
	if !p.accept(")") {
		p.fail(sqlstate.SyntaxError, "too many arguments for cursor %q", v.Name)
	}
	return arguments
}

func (p *parser) open() *Open {
	s := &Open{Place: p.place("OPEN"), Cursor: p.cursorCall(";")}
	if s.Cursor.Cursor == nil {
		s.Scroll = p.scrollOption()
		p.expect("for")
		s.Query = p.query(";")
	}
	return s
}

func (p *parser) fetch() *Fetch {
	moves := p.peek().is("move")
	s := &Fetch{Place: p.place(strings.ToUpper(p.peek().word)), Direction: "NEXT"}
	returnsOne := true
	if !p.startsCursor() {
		returnsOne = p.direction(s)
		p.expect("from", "in")
	}
	s.Cursor = p.cursorVariable()
	if moves {
		return s
	}
	if !returnsOne {
		p.fail(sqlstate.FeatureNotSupported, "FETCH statement cannot return multiple rows")
	}
	p.expect("into")
	s.Targets = p.targets(p.names())
	return s
}

// direction reads what precedes FROM in a FETCH, and reports whether that asks for at most one row.
func (p *parser) direction(s *Fetch) (returnsOne bool) {
	if p.peek().is("next", "prior", "first", "last", "absolute", "relative", "forward", "backward") {
		s.Direction = strings.ToUpper(p.next().word)
	} else if !p.peek().is("from", "in") {
		s.Direction = "FORWARD"
	}
	takesRange := s.Direction == "FORWARD" || s.Direction == "BACKWARD"
	switch {
	case s.Direction == "ABSOLUTE" || s.Direction == "RELATIVE":
		s.Count = p.expression("from", "in")
	case !takesRange || p.peek().is("from", "in"):
	case p.accept("all"):
		s.Direction += " ALL"
		return false
	default:
		s.Count = p.expression("from", "in")
		return false
	}
	return true
}
