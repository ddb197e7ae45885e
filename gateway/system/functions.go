package system

import (
	"strings"

	"skein/exec"
)

// fillFunctions has a row per built-in function and operator.
func fillFunctions(_ *State, r *rows) {
	for _, d := range exec.FunctionDocs() {
		r.row().set("function_name", d.Name).set("signatures", strings.Join(d.Signatures, "; ")).
			set("aliases", unlessZero(strings.Join(d.Aliases, ", "))).set("description", d.Doc)
	}
}
