package session

import "skein/gateway/internal/caller"

// CookieName is the cookie that holds a session's token.
const CookieName = caller.CookieName

// Token identifies a client's session.
type Token = caller.Token

// NewToken returns a new token to offer to a client.
func NewToken() Token { return caller.NewToken() }

// ParseCookies finds the token in the values of Cookie headers. It returns false if there is none, or it is malformed.
func ParseCookies(headers []string) (Token, bool) { return caller.ParseCookies(headers) }

// ParseToken is the inverse of Token.String. It returns false for any other text.
func ParseToken(text string) (Token, bool) { return caller.ParseToken(text) }

// DropCookie returns the value of a Set-Cookie header that deletes a client's token.
func DropCookie() string { return caller.DropCookie() }
