package caller

import (
	"crypto/rand"
	"encoding/hex"
	"net/http"
)

// CookieName is the cookie that holds a session's token. Flight SQL's clients and servers use this name.
const CookieName = "arrow_flight_session_id"

// Token identifies a client's session. The gateway offers a token to every client that has none, before any session
// exists, because only a client that sends its token back can have a session.
type Token struct {
	ID string // 32 hexadecimal digits
	// Kept says that the session had state worth keeping. If the session is then missing, the client must get an error.
	Kept bool
	// InTransaction says that the session had a transaction. It implies Kept.
	InTransaction bool
}

const (
	offeredMark     = "o"
	keptMark        = "s"
	transactionMark = "t"
	idDigits        = 32
)

// NewToken returns a random token that has no session yet.
func NewToken() Token {
	var b [idDigits / 2]byte
	rand.Read(b[:]) // never fails: it aborts the process when the system has no randomness
	return Token{ID: hex.EncodeToString(b[:])}
}

// ParseCookies finds the token in the values of Cookie headers. It returns false if they have no valid token.
func ParseCookies(headers []string) (Token, bool) {
	for _, header := range headers {
		cookies, err := http.ParseCookie(header)
		if err != nil {
			continue // The header may belong to another server.
		}
		for _, c := range cookies {
			if c.Name != CookieName {
				continue
			}
			if t, ok := ParseToken(c.Value); ok {
				return t, true
			}
		}
	}
	return Token{}, false
}

// ParseToken is the inverse of Token.String. It returns false for any other text.
func ParseToken(text string) (Token, bool) {
	if len(text) != 1+idDigits {
		return Token{}, false
	}
	mark, id := text[:1], text[1:]
	if _, err := hex.DecodeString(id); err != nil || mark != offeredMark && mark != keptMark && mark != transactionMark {
		return Token{}, false
	}
	return Token{ID: id, Kept: mark != offeredMark, InTransaction: mark == transactionMark}, true
}

// String returns the token as it appears in a header.
func (t Token) String() string {
	if t.InTransaction {
		return transactionMark + t.ID
	}
	if t.Kept {
		return keptMark + t.ID
	}
	return offeredMark + t.ID
}

// SetCookie is the value of a Set-Cookie header that gives a client the token.
func (t Token) SetCookie() string {
	return (&http.Cookie{Name: CookieName, Value: t.String(), Path: "/", HttpOnly: true}).String()
}

// DropCookie is the value of a Set-Cookie header that deletes the client's token.
func DropCookie() string {
	return (&http.Cookie{Name: CookieName, Value: "", Path: "/", MaxAge: -1}).String()
}
