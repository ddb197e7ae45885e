package plpgsql

import (
	"strings"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// label reads an optional <<name>>.
func (p *parser) label() *Label {
	l := new(Label)
	if p.accept("<<") {
		l.Name = p.identifier()
		p.expect(">>")
	}
	return l
}

// endLabel reads the name that may follow the END of a block or a loop.
func (p *parser) endLabel(l *Label) {
	switch name := p.peek().name(); {
	case name == "":
	case l.Name == "":
		p.fail(sqlstate.SyntaxError, "end label %q specified for unlabeled block", name)
	case name != l.Name:
		p.fail(sqlstate.SyntaxError, "end label %q differs from block's label %q", name, l.Name)
	default:
		p.next()
	}
}

// enter starts the scope of a block or a loop.
func (p *parser) enter(l *Label) (leave func()) {
	outer := p.scope
	p.scope = outer.withLabel(l)
	return func() { p.scope = outer }
}

func (p *parser) block(l *Label) *Block {
	defer p.enter(l)()
	b := &Block{Label: l}
	for p.accept("declare") {
		for !p.peek().is("begin", "declare") {
			if v := p.declaration(); v != nil {
				b.Variables = append(b.Variables, v)
			}
		}
	}
	b.Place = Place{p.expect("begin").line, "statement block"}
	b.Body = p.statements()
	if p.accept("exception") {
		b.Code, b.Message = p.declare("sqlstate", "text"), p.declare("sqlerrm", "text")
		b.Code.Constant, b.Message.Constant = true, true
		for len(b.Handlers) == 0 || p.peek().is("when") {
			b.Handlers = append(b.Handlers, p.handler())
		}
	}
	p.expect("end")
	p.endLabel(l)
	return b
}

func (p *parser) handler() (h Handler) {
	p.expect("when")
	for more := true; more; more = p.accept("or") {
		if p.accept("others") {
			h.Others = true
		} else {
			_, codes := p.condition()
			h.Codes = append(h.Codes, codes...)
		}
	}
	p.expect("then")
	h.Body = p.statements()
	return h
}

// condition reads the name of an error, or SQLSTATE and a code. It returns what was written, and its codes.
func (p *parser) condition() (string, []sqlstate.Code) {
	if p.accept("sqlstate") {
		code := p.stringConstant()
		if !IsCode(code) {
			p.fail(sqlstate.SyntaxError, "invalid SQLSTATE code %q", code)
		}
		return code, []sqlstate.Code{sqlstate.Code(code)}
	}
	name := p.identifier()
	codes := CodesOf(name)
	if codes == nil {
		p.fail(sqlstate.UndefinedObject, "unrecognized exception condition %q", name)
	}
	return name, codes
}

// declaration reads one entry of DECLARE. It returns nil for an alias.
func (p *parser) declaration() *Variable {
	if p.peek().is("<<") {
		p.fail(sqlstate.SyntaxError, "block label must be placed before DECLARE, not after")
	}
	name := p.newName()
	if p.peek().is("alias") && p.ahead(1).is("for") {
		p.at += 2
		p.scope = p.scope.withVariable(name, p.aliased())
		p.expect(";")
		return nil
	}
	v := p.declaredVariable(name)
	if p.peek().is("cursor", "scroll", "no") {
		p.cursorDeclaration(v)
	} else {
		p.valueDeclaration(v)
	}
	p.expect(";")
	p.scope = p.scope.withVariable(name, v)
	return v
}

func (p *parser) declaredVariable(name string) *Variable {
	v := p.newVariable(name)
	hidden, _ := p.scope.Find([]string{name})
	v.Shadows = hidden != nil
	return v
}

// newName reads the name of a variable that the innermost block does not have yet.
func (p *parser) newName() string {
	name := p.identifier()
	if other, _ := p.scope.own(name); other != nil {
		p.fail(sqlstate.SyntaxError, "duplicate declaration of %q", name)
	}
	return name
}

func (p *parser) aliased() *Variable {
	name := p.dottedName()
	v, parts := p.scope.Find(name)
	if parts != len(name) {
		p.fail(sqlstate.UndefinedObject, "variable %q does not exist", strings.Join(name, "."))
	}
	return v
}

func (p *parser) valueDeclaration(v *Variable) {
	v.Constant = p.accept("constant")
	v.Type = p.dataType(";", "collate", "not", ":=", "=", "default")
	if p.accept("collate") { // The cast checks the collation. All that exist order by bytes.
		collation := p.until(";", "not", ":=", "=", "default")
		if v.Type.SQL != "" {
			v.Type.SQL += " COLLATE " + collation
		}
	}
	if p.accept("not") {
		p.expect("null")
		v.NotNull = true
	}
	if p.accept(":=", "=", "default") {
		v.Default = p.expression(";")
	}
	if v.NotNull && v.Default == nil {
		p.fail(sqlstate.NullValueNotAllowed, "variable %q must have a default value, since it's declared NOT NULL", v.Name)
	}
}

func (p *parser) cursorDeclaration(v *Variable) {
	c := &Cursor{Scroll: p.scrollOption()}
	v.Type.SQL, v.Cursor = "refcursor", c
	p.expect("cursor")
	defer p.enter(&Label{Name: v.Name})()
	if p.accept("(") {
		for more := true; more; more = p.accept(",") {
			parameter := p.declaredVariable(p.newName())
			parameter.Type = p.dataType(")", ",")
			p.scope = p.scope.withVariable(parameter.Name, parameter)
			c.Parameters = append(c.Parameters, parameter)
		}
		p.expect(")")
	}
	p.expect("for", "is")
	c.Query = p.sql(p.until(";"))
}

func (p *parser) scrollOption() bool {
	if p.accept("no") {
		p.expect("scroll")
		return false
	}
	return p.accept("scroll")
}

// dataType reads a type that ends before one of some keywords or symbols.
func (p *parser) dataType(ends ...string) Type {
	first := p.at
	if p.peek().name() != "" {
		name := p.dottedName()
		if p.accept("%") {
			return p.copiedType(name)
		}
	}
	p.at = first
	text := p.until(ends...)
	if text == "" {
		p.fail(sqlstate.SyntaxError, "missing data type declaration at or near %q", p.peek().Text)
	}
	p.selecting("CAST(NULL AS " + text + ")")
	return Type{SQL: text}
}

// copiedType reads what follows name%.
func (p *parser) copiedType(name []string) (t Type) {
	isRow := p.expect("type", "rowtype").is("rowtype")
	t.Array = p.accept("array")
	for p.accept("[") {
		if p.peek().Kind == sqllex.Number {
			p.next()
		}
		p.expect("]")
		t.Array = true
	}
	v, parts := p.scope.Find(name)
	switch {
	case isRow:
		t.SQL, t.IsRow = sqllex.QuoteName(name...), true
	case v != nil && parts == len(name):
		t.Like = &Target{Variable: v}
	case len(name) == 1:
		p.fail(sqlstate.UndefinedObject, "variable %q does not exist", name[0])
	case v != nil && parts == len(name)-1:
		t.Like, t.Column = &Target{v, name[parts]}, name // A table may have the name of a variable that is no row.
	default:
		t.Column = name
	}
	return t
}
