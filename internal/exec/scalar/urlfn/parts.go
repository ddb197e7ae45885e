package urlfn

import (
	"bytes"
	"math"
)

// The functions of this file split a URL by the delimiters of RFC 3986. They return parts of their argument, read no further
// than they must, and accept any text, because logs have many URLs with characters that should have been escaped.

func before(p []byte, delimiter byte) []byte {
	if at := bytes.IndexByte(p, delimiter); at >= 0 {
		return p[:at]
	}
	return p
}

func after(p []byte, delimiter byte) []byte {
	if at := bytes.IndexByte(p, delimiter); at >= 0 {
		return p[at+1:]
	}
	return nil
}

func isLetter(c byte) bool { return (c|0x20)-'a' < 26 }
func isDigit(c byte) bool  { return c-'0' < 10 }

func scheme(url []byte) []byte {
	for i, c := range url {
		switch {
		case isLetter(c), i > 0 && (isDigit(c) || c == '+' || c == '-' || c == '.'):
		case c == ':':
			return url[:i]
		default:
			return nil
		}
	}
	return nil
}

// cutAuthority returns the host with its port, and what follows them.
func cutAuthority(url []byte) (hostPort, rest []byte) {
	if n := len(scheme(url)); n > 0 {
		url = url[n+1:]
	}
	if len(url) < 2 || url[0] != '/' || url[1] != '/' {
		return nil, url
	}
	start := 2
	for i := start; i < len(url); i++ {
		switch c := url[i]; {
		case c > '@':
		case c == '/', c == '?', c == '#':
			return url[start:i], url[i:]
		case c == '@':
			start = i + 1
		}
	}
	return url[start:], nil
}

// cutHost returns the host, and the text of the port. An IPv6 address keeps its brackets.
func cutHost(url []byte) (name, digits []byte) {
	p, _ := cutAuthority(url)
	end := 0
	if len(p) > 0 && p[0] == '[' {
		end = len(before(p, ']'))
	}
	end += len(before(p[end:], ':'))
	return p[:end], p[min(end+1, len(p)):]
}

func host(url []byte) []byte {
	name, _ := cutHost(url)
	return name
}

func port(url []byte) (n int64, ok bool) {
	_, digits := cutHost(url)
	for _, c := range digits {
		if n = 10*n + int64(c-'0'); !isDigit(c) || n > math.MaxInt32 {
			return 0, false
		}
	}
	return n, len(digits) > 0
}

func path(url []byte) []byte {
	_, rest := cutAuthority(url)
	return before(before(rest, '?'), '#')
}

func query(url []byte) []byte    { return after(before(url, '#'), '?') }
func fragment(url []byte) []byte { return after(url, '#') }

// parameter returns the value of the first parameter of the query whose name is written as name.
func parameter(url, name []byte) (value []byte, ok bool) {
	for rest := query(url); len(rest) > 0; rest = after(rest, '&') {
		if !bytes.HasPrefix(rest, name) {
			continue
		}
		if pair := before(rest, '&'); len(before(pair, '=')) == len(name) {
			return after(pair, '='), true
		}
	}
	return nil, false
}
