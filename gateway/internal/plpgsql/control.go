package plpgsql

import (
	"strconv"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// labeled reads a statement that may have a label.
func (p *parser) labeled() Statement {
	l := p.label()
	if p.peek().is("declare", "begin") {
		return p.block(l)
	}
	l.IsLoop = true
	defer p.enter(l)()
	start := p.expect("loop", "while", "for", "foreach")
	loop := &Loop{Place: Place{start.line, "LOOP"}, Label: l}
	switch start.word {
	case "for":
		return p.forLoop(*loop)
	case "foreach":
		return p.forEach(*loop)
	case "while":
		loop.Kind, loop.While = "WHILE", p.expression("loop")
		p.expect("loop")
	}
	p.loopBody(loop)
	return loop
}

// loopBody reads what follows LOOP.
func (p *parser) loopBody(l *Loop) {
	l.Body = p.statements()
	p.expect("end")
	p.expect("loop")
	p.endLabel(l.Label)
}

func (p *parser) forLoop(loop Loop) Statement {
	names := p.names()
	p.expect("in")
	if p.isRange() {
		return p.forRange(loop, p.onlyName(names, "integer"))
	}
	s := &ForRows{Loop: loop}
	if p.startsCursor() {
		s.Kind, s.Cursor = "FOR over cursor", new(p.cursorCall("loop"))
		if s.Cursor.Cursor == nil {
			p.fail(sqlstate.SyntaxError, "cursor FOR loop must use a bound cursor variable")
		}
		s.Targets = []Target{{Variable: p.declare(p.onlyName(names, "cursor"), "record")}}
	} else {
		s.Kind, s.Targets = "FOR over SELECT rows", p.targets(names)
		s.Query = p.query("loop")
		if s.Query.Dynamic != nil {
			s.Kind = "FOR over EXECUTE statement"
		}
	}
	p.expect("loop")
	p.loopBody(&s.Loop)
	return s
}

// isRange reports whether .. comes before LOOP.
func (p *parser) isRange() bool {
	defer func(at int) { p.at = at }(p.at)
	p.until("loop", "..")
	return p.peek().is("..")
}

func (p *parser) onlyName(names [][]string, kind string) string {
	if len(names) > 1 || len(names[0]) > 1 {
		p.fail(sqlstate.SyntaxError, "%s FOR loop must have only one target variable", kind)
	}
	return names[0][0]
}

func (p *parser) forRange(loop Loop, counter string) *ForRange {
	s := &ForRange{Loop: loop}
	s.Kind = "FOR with integer loop variable"
	isFunction := p.ahead(1).is("(") && p.ahead(1).Start == p.peek().End()
	s.Reverse = !isFunction && p.accept("reverse")
	s.From = p.expression("..")
	p.next()
	s.To = p.expression("loop", "by")
	if p.accept("by") {
		s.Step = p.expression("loop")
	}
	p.expect("loop")
	s.Counter = p.declare(counter, "integer")
	p.loopBody(&s.Loop)
	return s
}

func (p *parser) forEach(loop Loop) *ForEach {
	s := &ForEach{Loop: loop, Targets: p.targets(p.names())}
	s.Kind = "FOREACH over array"
	if p.accept("slice") {
		n, err := strconv.Atoi(p.peek().Text)
		if err != nil {
			p.unexpected()
		}
		p.next()
		s.Slice = n
	}
	p.expect("in")
	p.expect("array")
	s.Array = p.expression("loop")
	p.expect("loop")
	p.loopBody(&s.Loop)
	return s
}

func (p *parser) exit() *Exit {
	s := &Exit{Continues: p.peek().is("continue")}
	s.Place = p.place("EXIT")
	if s.Continues {
		s.Kind = "CONTINUE"
	}
	name := p.peek().name()
	s.Label = p.scope.labelNamed(name)
	switch {
	case s.Label == nil && name == "":
		p.fail(sqlstate.SyntaxError, "%s cannot be used outside a loop", s.Kind)
	case s.Label == nil:
		p.fail(sqlstate.SyntaxError, "there is no label %q attached to any block or loop enclosing this statement", name)
	case s.Continues && !s.Label.IsLoop:
		p.fail(sqlstate.SyntaxError, "block label %q cannot be used in CONTINUE", name)
	case name != "":
		p.next()
	}
	if p.accept("when") {
		s.When = p.expression(";")
	}
	return s
}

func (p *parser) ifStatement() *Choice {
	s := &Choice{Place: p.place("IF")}
	for more := true; more; more = p.accept("elsif", "elseif") {
		s.Branches = append(s.Branches, p.branch(p.expression("then")))
	}
	p.otherwise(s)
	p.expect("if")
	return s
}

// caseStatement gives the operand of CASE a variable, so that each WHEN becomes a condition with IN.
func (p *parser) caseStatement() *Choice {
	s := &Choice{Place: p.place("CASE")}
	defer func(outer *Scope) { p.scope = outer }(p.scope)
	if !p.peek().is("when") {
		s.Value = p.expression("when")
		s.Subject = p.declare("operand of CASE "+strconv.Itoa(len(p.program.Variables)), "")
	}
	for p.accept("when") {
		condition := p.expression("then")
		if s.Subject != nil {
			condition = p.selecting(sqllex.QuoteName(s.Subject.Name) + " IN (" + condition.Expression + ")")
		}
		s.Branches = append(s.Branches, p.branch(condition))
	}
	s.MustMatch = !p.otherwise(s)
	p.expect("case")
	return s
}

func (p *parser) branch(condition *SQL) Branch {
	p.expect("then")
	return Branch{condition, p.statements()}
}

// otherwise reads an optional ELSE, and END. It reports whether there was an ELSE.
func (p *parser) otherwise(s *Choice) bool {
	hasElse := p.accept("else")
	if hasElse {
		s.Branches = append(s.Branches, Branch{Body: p.statements()})
	}
	p.expect("end")
	return hasElse
}
