package casts

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/kernel"
)

// Context says where a cast applies. Each context includes those before it.
type Context uint8

const (
	Never      Context = iota // the rule does not cover the types
	Explicit                  // in CAST
	Assignment                // when a value is stored in a column
	Implicit                  // in any expression
)

// Rule declares the casts of a family of types.
type Rule struct {
	// Context classifies a pair of types, which may be public or physical.
	Context func(from, to arrow.DataType) Context
	// Make creates the strict kernel for a pair of physical types that the rule covers.
	Make func(from, to arrow.DataType) (kernel.Func, error)
}

var rules []Rule

// Register adds a rule, which takes precedence over this package's own casts. Call it
// from an init function. No two rules may cover the same pair of types.
func Register(r Rule) { rules = append(rules, r) }

// ruleFor returns the rule that covers a pair of types, or the context Never.
func ruleFor(from, to arrow.DataType) (Rule, Context) {
	for _, r := range rules {
		if c := r.Context(from, to); c != Never {
			return r, c
		}
	}
	return Rule{}, Never
}
