// Command runpart runs some of the tests in a test binary. It is the argument of `go test -exec`.
//
// It starts from the tests that -run and -skip select. It leaves out those that have passed in full
// in the log that the variable QUICK_LOG names, and runs the parts of the rest that PARTS selects.
package main

import (
	"bufio"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"skein/internal/testing/testtier"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 2 {
		log.Fatal("usage: go test -exec runpart")
	}
	binary, args := os.Args[1], os.Args[1:]
	if os.Getenv(testtier.PartsVariable) != "" || os.Getenv("QUICK_LOG") != "" {
		tests, err := selectTests(binary, args)
		if err != nil {
			log.Fatal(err)
		}
		args = append(args, "-test.run=^("+strings.Join(tests, "|")+")$") // The last -test.run counts.
	}
	// The tests must not divide their input files once more.
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, testtier.PartsVariable+"=") })
	log.Fatal(syscall.Exec(binary, args, env))
}

func selectTests(binary string, args []string) ([]string, error) {
	parts, err := testtier.ParseParts(os.Getenv(testtier.PartsVariable))
	if err != nil {
		return nil, err
	}
	list := exec.Command(binary, "-test.list=.")
	list.Stderr = os.Stderr
	listed, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the tests: %w", err)
	}
	tests, err := matching(strings.Fields(string(listed)), args)
	if err != nil {
		return nil, err
	}
	if path := os.Getenv("QUICK_LOG"); path != "" {
		info, err := buildinfo.ReadFile(binary)
		if err != nil {
			return nil, err
		}
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		done, err := passedInFull(f, strings.TrimSuffix(info.Path, ".test"))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		tests = slices.DeleteFunc(tests, func(name string) bool { return done[name] })
	}
	return parts.Select(tests), nil
}

// matching returns the tests that the flags -test.run and -test.skip among args select.
func matching(tests, args []string) ([]string, error) {
	tests = slices.DeleteFunc(tests, func(name string) bool { return strings.HasPrefix(name, "Benchmark") })
	for _, arg := range args {
		flag, text, _ := strings.Cut(arg, "=")
		if flag != "-test.run" && flag != "-test.skip" {
			continue
		}
		pattern, err := regexp.Compile(text)
		if err != nil || strings.Contains(text, "/") {
			return nil, fmt.Errorf("%s must be a regular expression for top-level tests", arg)
		}
		tests = slices.DeleteFunc(tests, func(name string) bool { return pattern.MatchString(name) == (flag == "-test.skip") })
	}
	return tests, nil
}

// passedInFull reads the log of `go test -json`. It returns the top-level tests of a package that
// have passed without a skipped subtest, and without a call of testtier.Reduced.
func passedInFull(r io.Reader, pkg string) (map[string]bool, error) {
	passed, partial := map[string]bool{}, map[string]bool{}
	for events := json.NewDecoder(bufio.NewReader(r)); events.More(); {
		var e struct{ Action, Package, Test, Output string }
		if err := events.Decode(&e); err != nil {
			return nil, err
		}
		if name, _, _ := strings.Cut(e.Test, "/"); name != "" && e.Package == pkg {
			partial[name] = partial[name] || e.Action == "skip" || strings.Contains(e.Output, testtier.ReducedMark)
			passed[name] = e.Action == "pass" && e.Test == name && !partial[name]
		}
	}
	return passed, nil
}
