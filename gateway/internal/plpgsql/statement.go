package plpgsql

import (
	"slices"
	"strings"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// statements reads statements up to the keyword that ends their list.
func (p *parser) statements() (list []Statement) {
	p.depth++
	defer func() { p.depth-- }()
	if p.depth > maxNesting {
		p.fail(sqlstate.StatementTooComplex, "statements are nested more than %d levels deep", maxNesting)
	}
	for p.startsAssignment() || !p.peek().is("end", "else", "elsif", "elseif", "when", "exception") {
		if s := p.statement(); s != nil {
			list = append(list, s)
		}
		p.expect(";")
	}
	return list
}

// statement reads a statement without its semicolon. It returns nil for NULL.
func (p *parser) statement() Statement {
	if p.startsAssignment() {
		return p.assignment()
	}
	switch p.peek().word {
	case "<<", "declare", "begin", "loop", "while", "for", "foreach":
		return p.labeled()
	case "if":
		return p.ifStatement()
	case "case":
		return p.caseStatement()
	case "exit", "continue":
		return p.exit()
	case "return":
		return p.returnStatement()
	case "raise":
		return p.raise()
	case "assert":
		return p.assert()
	case "get":
		return p.diagnostics()
	case "perform":
		return p.perform()
	case "execute":
		return p.execute()
	case "open":
		return p.open()
	case "fetch", "move":
		return p.fetch()
	case "close":
		return &Close{p.place("CLOSE"), p.cursorVariable()}
	case "commit", "rollback":
		return p.endTransaction()
	case "null":
		p.next()
		return nil
	}
	return p.sqlStatement()
}

// place skips the keyword that starts a statement.
func (p *parser) place(kind string) Place { return Place{p.next().line, kind} }

func (p *parser) startsAssignment() bool {
	return p.peek().name() != "" && p.ahead(1).is(":=", "=", "[", ".")
}

func (p *parser) assignment() *Assign {
	a := &Assign{Place: Place{p.peek().line, "assignment"}}
	var fields []string
	a.Target, fields = p.targetWithFields(p.dottedName())
	for _, field := range fields {
		a.Path = append(a.Path, Step{Field: field})
	}
	for !p.accept(":=", "=") {
		if p.accept(".") {
			a.Path = append(a.Path, Step{Field: p.identifier()})
		} else {
			a.Path = append(a.Path, p.subscript())
		}
	}
	a.Value = p.expression(";")
	return a
}

func (p *parser) subscript() (s Step) {
	p.expect("[")
	if !p.peek().is(":") {
		s.Upper = p.expression("]", ":")
	}
	if p.accept(":") {
		s = Step{Lower: s.Upper, IsSlice: true}
		if !p.peek().is("]") {
			s.Upper = p.expression("]")
		}
	}
	p.expect("]")
	return s
}

// targetWithFields resolves a name that gets a value. It also returns the fields after the first.
func (p *parser) targetWithFields(name []string) (Target, []string) {
	v, parts := p.scope.Find(name)
	switch {
	case v == nil:
		p.fail(sqlstate.SyntaxError, "%q is not a known variable", strings.Join(name, "."))
	case v.Constant:
		p.fail(sqlstate.ErrorInAssignment, "variable %q is declared CONSTANT", v.Name)
	case parts < len(name):
		return Target{v, name[parts]}, name[parts+1:]
	}
	return Target{Variable: v}, nil
}

func (p *parser) target(name []string) Target {
	t, rest := p.targetWithFields(name)
	if len(rest) > 0 {
		p.fail(sqlstate.SyntaxError, "%q is not a known variable", strings.Join(name, "."))
	}
	return t
}

func (p *parser) names() (list [][]string) {
	for more := true; more; more = p.accept(",") {
		list = append(list, p.dottedName())
	}
	return list
}

func (p *parser) targets(names [][]string) (list []Target) {
	for _, name := range names {
		list = append(list, p.target(name))
	}
	return list
}

// into reads what follows INTO.
func (p *parser) into() *Into {
	strict := p.accept("strict")
	return &Into{p.targets(p.names()), strict}
}

// sqlStatement reads a statement of SQL, in which INTO may stand anywhere.
func (p *parser) sqlStatement() *Execute {
	first := p.peek()
	s := &Execute{Place: Place{first.line, "SQL statement"}}
	if first.is("call", "do") {
		s.Kind = strings.ToUpper(first.word)
	}
	text, from := "", p.at
	for open := 0; open > 0 || !p.peek().is(";"); {
		t := p.next()
		isOwnInto := t.is("into") && !first.is("import", "into") && !p.tokens[p.at-2].is("insert", "merge")
		switch {
		case isOwnInto && s.Into != nil:
			p.fail(sqlstate.SyntaxError, "INTO specified more than once")
		case isOwnInto:
			text = p.source[first.Start:t.Start]
			s.Into = p.into()
			from = p.at
		case t.is("begin") && p.peek().is("atomic"), t.is("case") && open > 0: // The body of a new function has semicolons.
			open++
		case t.is("end") && open > 0:
			open--
		}
	}
	s.Query.Static = p.sql(strings.TrimSpace(text + p.textFrom(from)))
	return s
}

func (p *parser) perform() *Execute {
	s := &Execute{Place: p.place("PERFORM"), Discards: true}
	prefix := "SELECT "
	if p.peek().is("from", "where", ";") {
		prefix += "1 "
	}
	s.Query.Static = p.sql(prefix + p.until(";"))
	return s
}

func (p *parser) execute() *Execute {
	s := &Execute{Place: p.place("EXECUTE"), Discards: true}
	s.Query.Dynamic = p.expression(";", "into", "using")
	for !p.peek().is(";") {
		switch {
		case s.Into == nil && p.accept("into"):
			s.Into = p.into()
		case s.Query.Using == nil && p.accept("using"):
			s.Query.Using = p.expressions(";", "into")
		default:
			p.unexpected()
		}
	}
	return s
}

// query reads a statement, or EXECUTE with its arguments, up to a keyword or a symbol.
func (p *parser) query(end string) (q Query) {
	if !p.accept("execute") {
		return Query{Static: p.sql(p.until(end))}
	}
	q.Dynamic = p.expression(end, "using")
	if p.accept("using") {
		q.Using = p.expressions(end)
	}
	return q
}

func (p *parser) returnStatement() Statement {
	place := p.place("RETURN")
	isVariable, _ := p.scope.Find([]string{p.peek().word})
	if !p.peek().is("next", "query") || isVariable != nil && p.ahead(1).is(";") {
		return &Return{Place: place, Value: p.returnedValue()}
	}
	place.Kind += " " + strings.ToUpper(p.peek().word)
	if !p.signature.Set {
		p.fail(sqlstate.DatatypeMismatch, "cannot use %s in a non-SETOF function", place.Kind)
	}
	if p.next().is("query") {
		return &ReturnQuery{place, p.query(";")}
	}
	r := &Return{Place: place, Next: true}
	if p.signature.Returns != ReturnsOutputs {
		r.Value = p.expression(";")
	} else if !p.peek().is(";") {
		p.fail(sqlstate.DatatypeMismatch, "RETURN NEXT cannot have a parameter in function with OUT parameters")
	}
	return r
}

// returnedValue reads the expression of RETURN, if the routine needs one.
func (p *parser) returnedValue() *SQL {
	returns := p.signature.Returns
	switch {
	case p.peek().is(";") && (returns != ReturnsValue || p.signature.Set):
		return nil
	case p.signature.Set:
		p.abort(sqlstate.New(sqlstate.DatatypeMismatch, "RETURN cannot have a parameter in function returning set").WithHint("Use RETURN NEXT or RETURN QUERY."))
	case returns == ReturnsProcedure:
		p.fail(sqlstate.SyntaxError, "RETURN cannot have a parameter in a procedure")
	case returns == ReturnsVoid:
		p.fail(sqlstate.DatatypeMismatch, "RETURN cannot have a parameter in function returning void")
	case returns == ReturnsOutputs:
		p.fail(sqlstate.DatatypeMismatch, "RETURN cannot have a parameter in function with OUT parameters")
	}
	return p.expression(";")
}

func (p *parser) endTransaction() *EndTransaction {
	s := &EndTransaction{Commits: p.peek().is("commit")}
	s.Place = p.place(strings.ToUpper(p.peek().word))
	if p.accept("and") {
		s.Chain = !p.accept("no")
		p.expect("chain")
	}
	return s
}

func (p *parser) assert() *Assert {
	s := &Assert{Place: p.place("ASSERT"), Condition: p.expression(";", ",")}
	if p.accept(",") {
		s.Message = p.expression(";")
	}
	return s
}

func (p *parser) raise() *Raise {
	s := &Raise{Place: p.place("RAISE"), Level: "exception", Again: p.peek().is(";")}
	if p.peek().is("exception", "warning", "notice", "info", "log", "debug") {
		s.Level = p.next().word
	}
	switch {
	case s.Again, p.peek().is("using"):
	case p.peek().Kind == sqllex.String:
		s.Parts = splitFormat(p.stringConstant())
		if p.accept(",") {
			s.Arguments = p.expressions(";", "using")
		}
		if missing := len(s.Parts) - 1 - len(s.Arguments); missing > 0 {
			p.fail(sqlstate.SyntaxError, "too few parameters specified for RAISE")
		} else if missing < 0 {
			p.fail(sqlstate.SyntaxError, "too many parameters specified for RAISE")
		}
	default:
		written, codes := p.condition()
		s.Condition, s.Code = written, codes[0]
	}
	for more := p.accept("using"); more; more = p.accept(",") {
		name := p.expect("errcode", "message", "detail", "hint", "column", "constraint", "datatype", "table", "schema").word
		p.expect("=", ":=")
		s.Options = append(s.Options, Option{name, p.expression(";", ",")})
	}
	return s
}

// splitFormat cuts the format of RAISE at each %. Two of them stand for one.
func splitFormat(format string) (parts []string) {
	var part []byte
	for i := 0; i < len(format); i++ {
		switch {
		case strings.HasPrefix(format[i:], "%%"):
			part = append(part, '%')
			i++
		case format[i] == '%':
			parts, part = append(parts, string(part)), nil
		default:
			part = append(part, format[i])
		}
	}
	return append(parts, string(part))
}

// The items of GET DIAGNOSTICS, and those of GET STACKED DIAGNOSTICS.
var (
	currentItems = strings.Fields("row_count pg_routine_oid")
	stackedItems = strings.Fields(`returned_sqlstate message_text pg_exception_detail pg_exception_hint pg_exception_context
		column_name constraint_name pg_datatype_name table_name schema_name`)
)

func (p *parser) diagnostics() *Diagnostics {
	s := &Diagnostics{Place: p.place("GET DIAGNOSTICS")}
	allowed, which := currentItems, "CURRENT"
	if !p.accept("current") && p.accept("stacked") {
		s.Stacked, s.Kind = true, "GET STACKED DIAGNOSTICS"
		allowed, which = stackedItems, "STACKED"
	}
	p.expect("diagnostics")
	for more := true; more; more = p.accept(",") {
		s.Targets = append(s.Targets, p.target(p.dottedName()))
		p.expect("=", ":=")
		item := p.next().word
		if item != "pg_context" && !slices.Contains(allowed, item) {
			p.fail(sqlstate.SyntaxError, "diagnostics item %s is not allowed in GET %s DIAGNOSTICS", strings.ToUpper(item), which)
		}
		s.Items = append(s.Items, item)
	}
	return s
}
