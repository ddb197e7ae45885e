package plpgsql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"skein/internal/base/sqllex"
	"skein/sql/parse"
	"skein/sqlstate"
)

// maxNesting bounds the blocks, loops and choices within each other.
const maxNesting = 500

// Signature is what the parser must know of the routine that a body belongs to.
type Signature struct {
	// Name qualifies the parameters.
	Name string
	// Parameters has the name of each parameter, or "".
	Parameters []string
	Returns    Returns
	// Set says that the function returns any number of rows.
	Set bool
}

// Returns says what kind of result a routine has.
type Returns int

// The kinds of results.
const (
	ReturnsValue     Returns = iota // RETURN has an expression.
	ReturnsVoid                     // A function or a DO block has no result.
	ReturnsOutputs                  // The result is in the OUT parameters of a function.
	ReturnsProcedure                // A procedure has no result, apart from its OUT parameters.
	ReturnsTrigger                  // The variables NEW and OLD exist.
)

// parser is a recursive descent parser. At the first error it panics with a failure, which Parse recovers.
type parser struct {
	ctx       context.Context
	source    string
	tokens    []token
	at        int
	signature Signature
	program   *Program
	scope     *Scope
	depth     int
}

type failure struct{ err error }

// Parse parses a body in PL/pgSQL.
func Parse(ctx context.Context, source string, signature Signature) (*Program, error) {
	return run(ctx, source, signature, func(p *parser) {
		p.options()
		p.program.Body = p.block(p.label())
		p.accept(";")
	})
}

// ParseSQL parses the body of a procedure in the language SQL, as a block of those statements. The last one sets the
// parameters at the given indexes.
func ParseSQL(ctx context.Context, source string, signature Signature, outputs []int) (*Program, error) {
	return run(ctx, source, signature, func(p *parser) {
		p.program.Conflict = "use_column"
		p.program.Body = &Block{Place: Place{1, "statement block"}, Label: new(Label)}
		var last *Execute
		for p.peek().Kind != sqllex.EOF {
			if !p.accept(";") {
				last = &Execute{Place: Place{p.peek().line, "SQL statement"}, Discards: true}
				last.Query.Static = p.sql(p.until(";", ""))
				p.program.Body.Body = append(p.program.Body.Body, last)
			}
		}
		if outputs == nil {
			return
		}
		if last == nil {
			p.fail(sqlstate.InvalidFunction, "a procedure with OUT parameters must end with a statement that returns rows")
		}
		last.Into = new(Into)
		for _, i := range outputs {
			last.Into.Targets = append(last.Into.Targets, Target{Variable: p.program.Variables[i]})
		}
	})
}

func run(ctx context.Context, source string, signature Signature, body func(*parser)) (_ *Program, err error) {
	p := &parser{ctx: ctx, source: source, tokens: tokenize(source), signature: signature, program: new(Program)}
	defer func() {
		switch r := recover().(type) {
		case nil:
		case failure:
			err = r.err
		default:
			panic(r)
		}
	}()
	p.declareImplicit()
	body(p)
	if p.peek().Kind != sqllex.EOF {
		p.unexpected()
	}
	if last := len(p.tokens) - 2; last >= 0 && sqllex.UnclosedComment(source[p.tokens[last].End():]) >= 0 {
		p.fail(sqlstate.SyntaxError, "unterminated /* comment")
	}
	return p.program, nil
}

// declareImplicit declares the variables that exist around the outermost block.
func (p *parser) declareImplicit() {
	p.scope = p.scope.withLabel(&Label{Name: p.signature.Name})
	for i, name := range p.signature.Parameters {
		v := p.declare(fmt.Sprintf("$%d", i+1), "")
		if name != "" {
			v.Name = name
			p.scope = p.scope.withVariable(name, v)
		}
	}
	p.program.Result = p.declare("$0", "")
	p.program.Found = p.declare("found", "boolean")
	if p.signature.Returns == ReturnsTrigger {
		p.declare("new", "record")
		p.declare("old", "record")
	}
}

// declare adds a variable with the SQL of its type to the scope.
func (p *parser) declare(name, typeName string) *Variable {
	v := p.newVariable(name)
	v.Type.SQL = typeName
	p.scope = p.scope.withVariable(name, v)
	return v
}

func (p *parser) newVariable(name string) *Variable {
	v := &Variable{Name: name, Slot: len(p.program.Variables), Line: p.peek().line}
	p.program.Variables = append(p.program.Variables, v)
	return v
}

// options reads the lines that begin with #.
func (p *parser) options() {
	for p.accept("#") {
		switch {
		case p.accept("variable_conflict"):
			p.program.Conflict = p.expect("error", "use_variable", "use_column").word
		case p.accept("print_strict_params"): // It only adds detail to an error.
			p.expect("on", "off")
		default:
			p.expect("option")
			p.expect("dump")
		}
	}
}

func (p *parser) peek() token { return p.ahead(0) }

func (p *parser) ahead(n int) token { return p.tokens[min(p.at+n, len(p.tokens)-1)] }

func (p *parser) next() token {
	t := p.peek()
	if t.Kind == sqllex.EOF {
		p.unexpected()
	}
	p.at++
	return t
}

// accept skips the next token if it is one of some keywords or symbols.
func (p *parser) accept(words ...string) bool {
	matches := p.peek().is(words...)
	if matches {
		p.at++
	}
	return matches
}

func (p *parser) expect(words ...string) token {
	if !p.peek().is(words...) {
		p.abort(p.syntaxError().WithHint("Expected %s.", strings.ToUpper(strings.Join(words, " or "))))
	}
	return p.next()
}

func (p *parser) identifier() string {
	if p.peek().name() == "" {
		p.unexpected()
	}
	return p.next().name()
}

// dottedName reads a name with its qualifiers.
func (p *parser) dottedName() []string {
	name := []string{p.identifier()}
	for p.accept(".") {
		t := p.next()
		name = append(name, cmp.Or(t.name(), t.word))
	}
	return name
}

// until reads up to the first of some keywords or symbols that stands outside parentheses, and returns the text before it.
// "" stands for the end of the body.
func (p *parser) until(ends ...string) string {
	first, depth := p.at, 0
	for t := p.peek(); depth > 0 || !t.is(ends...); t = p.peek() {
		switch {
		case t.is("(", "["):
			depth++
		case t.is(")", "]") && depth == 0, t.is(";") && depth > 0:
			p.fail(sqlstate.SyntaxError, "mismatched parentheses at or near %q", t.Text)
		case t.is(")", "]"):
			depth--
		case t.is(";"), t.Kind == sqllex.EOF:
			p.fail(sqlstate.SyntaxError, "missing %q at end of SQL expression", strings.ToUpper(ends[0]))
		}
		p.at++
	}
	return p.textFrom(first)
}

// textFrom returns the source from a token up to the last one that was read.
func (p *parser) textFrom(first int) string {
	if first == p.at {
		return ""
	}
	return p.source[p.tokens[first].Start:p.tokens[p.at-1].End()]
}

// expression reads an expression that ends before one of some keywords or symbols.
func (p *parser) expression(ends ...string) *SQL {
	text := p.until(ends...)
	if text == "" {
		p.fail(sqlstate.SyntaxError, "missing expression at or near %q", p.peek().Text)
	}
	return p.selecting(text)
}

// expressions reads a list of expressions.
func (p *parser) expressions(ends ...string) []*SQL {
	ends = append(ends, ",")
	list := []*SQL{p.expression(ends...)}
	for p.accept(",") {
		list = append(list, p.expression(ends...))
	}
	return list
}

// selecting returns the query that computes an expression.
func (p *parser) selecting(expression string) *SQL {
	s := p.sql("SELECT " + expression)
	if s.Parsed.Tree.GetSelectStmt().GetIntoClause() != nil {
		p.fail(sqlstate.SyntaxError, "syntax error at or near \"INTO\"")
	}
	s.Expression = expression
	return s
}

// sql checks the syntax of one statement.
func (p *parser) sql(text string) *SQL {
	if err := context.Cause(p.ctx); err != nil {
		panic(failure{err})
	}
	parsed, err := parse.WithoutPlaceholders(text)
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok {
		p.abort(cause.At(0))
	}
	if len(parsed) != 1 {
		p.unexpected()
	}
	return &SQL{Text: text, Parsed: parsed[0], Scope: p.scope}
}

// stringConstant reads a string, which may continue on further lines.
func (p *parser) stringConstant() string {
	first := p.at
	for p.peek().Kind == sqllex.String {
		p.at++
	}
	if p.at == first {
		p.unexpected()
	}
	target := p.selecting(p.textFrom(first)).Parsed.Tree.GetSelectStmt().GetTargetList()[0]
	return target.GetResTarget().GetVal().GetAConst().GetSval().GetSval()
}

func (p *parser) syntaxError() *sqlstate.Error {
	if t := p.peek(); t.Kind != sqllex.EOF {
		return sqlstate.New(sqlstate.SyntaxError, "syntax error at or near %q", t.Text)
	}
	return sqlstate.New(sqlstate.SyntaxError, "syntax error at end of input")
}

func (p *parser) unexpected() { p.abort(p.syntaxError()) }

func (p *parser) fail(code sqlstate.Code, format string, args ...any) {
	p.abort(sqlstate.New(code, format, args...))
}

func (p *parser) abort(err *sqlstate.Error) {
	err.Where = CompilationContext(p.signature.Name, p.peek().line)
	panic(failure{err})
}

// CompilationContext locates an error that is found before a routine runs.
func CompilationContext(routine string, line int) string {
	return fmt.Sprintf("compilation of PL/pgSQL function %q near line %d", routine, line)
}
