package jsonpath

import (
	"slices"
	"strconv"
	"strings"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/regex"
	"skein/sqlstate"
)

type parser struct {
	lexer
	filters, subscripts int // that are open
	temporal            bool
}

// Parse reads a path.
func Parse(text string) (*Path, error) {
	p, path := &parser{lexer: lexer{source: text}}, &Path{}
	if p.advance(); p.kind == endToken {
		p.fail(sqlstate.InvalidText, "expected a path such as $.key")
	}
	path.strict = !p.take("lax") && p.take("strict")
	path.root = p.binary(opOr)
	if p.kind != endToken {
		p.expected("the end")
	}
	if p.err != nil {
		return nil, p.err
	}
	path.Temporal = p.temporal
	return path, nil
}

func (p *parser) is(text string) bool {
	return (p.kind == symbolToken || p.kind == wordToken) && strings.EqualFold(p.text, text)
}

func (p *parser) take(text string) bool {
	found := p.is(text)
	if found {
		p.advance()
	}
	return found
}

func (p *parser) expected(what string) { p.fail(sqlstate.SyntaxError, "expected "+what) }

func (p *parser) need(text string) {
	if !p.take(text) {
		p.expected(strconv.Quote(text))
	}
}

func (p *parser) token(kind tokenKind, what string) string {
	if p.kind != kind {
		p.expected(what)
	}
	return p.advance()
}

// apply makes a node, and checks that its operands are predicates or values, as it needs them.
func (p *parser) apply(op operation, name string, args ...*node) *node {
	logical := op >= opAnd && op <= opIsUnknown || op == opFilter
	for _, arg := range args {
		switch {
		case arg == nil || arg.isPredicate() == logical:
		case logical:
			p.expected("a comparison, as in @.a == true,")
		default:
			p.expected("a value in place of the condition that ends")
		}
	}
	return &node{op: op, name: name, args: args}
}

var operators = [...][]string{
	opProduct: {"*", "/", "%"}, opSum: {"+", "-"}, opCompare: {"==", "!=", "<", "<=", ">", ">="}, opAnd: {"&&"}, opOr: {"||"},
}

// binary reads an expression whose operators bind at least as tightly as op.
func (p *parser) binary(op operation) *node {
	if op == opSign {
		return p.unary()
	}
	n := p.binary(op - 1)
	for slices.ContainsFunc(operators[op], p.is) {
		n = p.apply(op, p.advance(), n, p.binary(op-1))
	}
	switch {
	case op != opCompare:
	case p.take("starts"):
		if p.need("with"); p.kind != stringToken && p.kind != variableToken {
			p.expected("a string or a variable")
		}
		return p.apply(opCompare, startsWith, n, p.primary())
	case p.take("like_regex"):
		return p.likeRegex(n)
	}
	return n
}

const startsWith = "starts with"

func (p *parser) likeRegex(subject *node) *node {
	n, flags := p.apply(opRegex, "", subject), ""
	n.text = []byte(p.token(stringToken, "a pattern in double quotes"))
	if p.take("flag") {
		flags = p.token(stringToken, "flags in double quotes")
	}
	const known = "ismxq"
	has := func(flag rune) bool { return strings.ContainsRune(flags, flag) }
	for _, flag := range known {
		if has(flag) {
			n.name += string(flag)
		}
	}
	options := "p"
	switch {
	case strings.Trim(flags, known) != "":
		p.expected("flags among i, s, m and q to end")
	case has('q'):
		options = "q"
	case has('x'):
		p.abort(sqlstate.New(sqlstate.FeatureNotSupported, `the flag "x" of like_regex is not supported`))
	case has('s') && has('m'):
		options = "w"
	case has('s'):
		options = "s"
	case has('m'):
		options = "n"
	}
	if has('i') {
		options += "i"
	}
	var err error
	n.regexp, err = regex.Compile(string(n.text), options, regex.POSIX)
	if err != nil {
		p.abort(err)
	}
	return n
}

func (p *parser) unary() *node {
	switch {
	case p.is("+") || p.is("-"):
		return p.signed(p.advance(), p.unary())
	case p.take("!"):
		if p.is("exists") {
			return p.apply(opNot, "", p.unary())
		}
		return p.apply(opNot, "", p.bracketed())
	case p.take("exists"):
		return p.apply(opExists, "", p.bracketed())
	case !p.is("("):
		return p.accessors(p.primary())
	}
	n := p.bracketed()
	if p.take("is") {
		p.need("unknown")
		return p.apply(opIsUnknown, "", n)
	}
	return p.accessors(n)
}

// signed applies a sign, which becomes part of a number.
func (p *parser) signed(sign string, n *node) *node {
	if p.err != nil || n.op != opLiteral || n.next != nil || jsondoc.KindOf(n.text) != jsondoc.Number {
		return p.apply(opSign, sign, n)
	}
	if sign == "-" {
		n.text = appendNegated(nil, n.text)
	}
	return n
}

func (p *parser) bracketed() *node {
	p.need("(")
	n := p.binary(opOr)
	p.need(")")
	return n
}

func (p *parser) primary() *node {
	n := &node{text: []byte(p.text)}
	switch {
	case p.kind == integerToken, p.kind == decimalToken, p.kind == wordToken && (p.text == "true" || p.text == "false" || p.text == "null"):
	case p.kind == stringToken:
		n.text = jsondoc.AppendString(nil, n.text)
	case p.kind == variableToken:
		n.op, n.name = opVariable, "$"
	case p.is("$"):
		n.op, n.name = opRoot, "$"
	case p.is("@"):
		n.op, n.name = opCurrent, "@"
		if p.filters == 0 {
			p.fail(sqlstate.SyntaxError, "@ outside a filter")
		}
	case p.is("last"):
		n.op, n.name = opLast, "last"
		if p.subscripts == 0 {
			p.fail(sqlstate.SyntaxError, "last outside a subscript")
		}
	default:
		p.expected("$, @, a variable, a number or a string in double quotes")
	}
	p.advance()
	return n
}

// accessors adds the steps that follow n.
func (p *parser) accessors(n *node) *node {
	for tail := n; ; tail = tail.next {
		switch {
		case tail.next != nil:
		case p.take("."):
			tail.next = p.member()
		case p.take("["):
			tail.next = p.subscript()
			p.need("]")
		case p.take("?"):
			p.filters++
			tail.next = p.apply(opFilter, "", p.bracketed())
			p.filters--
		default:
			return n
		}
	}
}

func (p *parser) subscript() *node {
	if p.take("*") {
		return &node{op: opElements, name: "[*]"}
	}
	var bounds []*node
	for p.subscripts++; bounds == nil || p.take(","); {
		if bounds = append(bounds, p.binary(opSum), nil); p.take("to") {
			bounds[len(bounds)-1] = p.binary(opSum)
		}
	}
	p.subscripts--
	return p.apply(opSubscripts, "", bounds...)
}

// member reads what follows a dot.
func (p *parser) member() *node {
	switch {
	case p.take("*"):
		return &node{op: opMembers, name: ".*"}
	case p.take("**"):
		n := &node{op: opDescendants, to: lastLevel}
		if p.take("{") {
			n.from = p.level()
			n.to = n.from
			if p.take("to") {
				n.to = p.level()
			}
			p.need("}")
		}
		return n
	case p.kind == stringToken:
		return &node{op: opMember, name: ".", text: []byte(p.advance())}
	}
	name := p.token(wordToken, "a key, * or a method")
	if p.is("(") {
		return p.methodCall(strings.ToLower(name))
	}
	return &node{op: opMember, name: ".", text: []byte(name)}
}

func (p *parser) level() int {
	if p.take("last") {
		return lastLevel
	}
	level, err := strconv.ParseInt(p.token(integerToken, "a level"), 10, 32)
	if err != nil {
		p.fail(sqlstate.NumericOutOfRange, "the level is too large")
	}
	return int(level)
}

func (p *parser) methodCall(name string) *node {
	n := &node{op: opMethod, name: name, method: methods[name]}
	if n.method == nil {
		p.fail(sqlstate.SyntaxError, "unknown method "+strconv.Quote(name))
		return n
	}
	p.temporal = p.temporal || n.method.temporal
	for p.need("("); len(n.args) < n.method.args && !p.is(")") && (n.args == nil || p.take(",")); {
		sign := "+"
		if name == "decimal" && (p.is("+") || p.is("-")) {
			sign = p.advance()
		}
		if name == "datetime" {
			n.text = []byte(p.token(stringToken, "a template in double quotes"))
			n.args = []*node{{text: jsondoc.AppendString(nil, n.text)}}
		} else {
			n.args = append(n.args, p.signed(sign, &node{text: []byte(p.token(integerToken, "an integer"))}))
		}
	}
	p.need(")")
	return n
}
