// Package errtext is the only code that reads the text of an error.
//
// Code that depends on a message breaks silently when somebody rewords that message. So Skein's errors have fields
// (sqlstate.Fields), and within one process errors.Is and errors.As apply. Three sources offer nothing but text: released
// nodes, stored records, and other people's libraries. Each function here says whose text it reads.
package errtext

import (
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// The layout of sqlstate.Error.Error: "message (SQLSTATE code). detail. Hint: hint". Released clients parse it too, so
// it cannot change. These functions accept any wording, and keep the context that a wrapping error has put in front.

// BeforeCode returns the text of an error without its SQLSTATE, detail and hint.
func BeforeCode(text string) string {
	text, _, _ = strings.Cut(text, " (SQLSTATE ")
	return text
}

// WithoutCode returns the text of an error without its SQLSTATE.
func WithoutCode(text, code string) string {
	return strings.Replace(text, " (SQLSTATE "+code+")", "", 1)
}

// WithoutHint returns the text of an error without its hint.
func WithoutHint(err error) string {
	text, _, _ := strings.Cut(err.Error(), ". Hint: ")
	return text
}

// The texts of Skein's releases up to 0.6, whose nodes send no fields. The results in a tablet's log have no fields either.
// All replicas must store the same result, so those keep the same wording. sqlstate.ParseFields calls these functions.

const quotedName = `("(?:[^"\\]|\\.)*")`

var (
	namedObject = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`\b(constraint|table|relation|column) ` + quotedName)
	})
	queryBudget = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`the query(?:'s spill)? budget of ([0-9.]+ (?:bytes|[KMG]iB))`)
	})
	leadingName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^` + quotedName) })
)

// Names returns the names in the message of a violated constraint. Of two tables, the second has the constraint.
func Names(message string) (table, column, constraint string) {
	names := map[string]*string{"constraint": &constraint, "table": &table, "relation": &table, "column": &column}
	for _, found := range namedObject().FindAllStringSubmatch(message, -1) {
		if name, err := strconv.Unquote(found[2]); err == nil {
			*names[found[1]] = name
		}
	}
	return table, column, constraint
}

// GeneratedColumnOf returns the table, if a detail says that one of its generated columns cannot be computed.
func GeneratedColumnOf(detail string) (table string, ok bool) {
	return nameAfter(detail, "The error is in a generated column of table ")
}

// FailedCheck returns the check constraint, if a detail says that it cannot be computed.
func FailedCheck(detail string) (name string, ok bool) {
	return nameAfter(detail, "The error is in check constraint ")
}

// FailedIndex returns the index, if a detail says that its expression cannot be computed.
func FailedIndex(detail string) (name string, ok bool) { return nameAfter(detail, "Index ") }

// nameAfter returns the quoted name that follows a prefix. The name is empty if it has an invalid escape.
func nameAfter(text, prefix string) (name string, ok bool) {
	rest, hasPrefix := strings.CutPrefix(text, prefix)
	if !hasPrefix {
		return "", false
	}
	quoted := leadingName().FindString(rest)
	name, _ = strconv.Unquote(quoted)
	return name, quoted != ""
}

// IsStillReferenced reports whether the message of a violated foreign key is about the referenced row.
func IsStillReferenced(message string) bool {
	return strings.HasPrefix(message, "update or delete on table")
}

// IsFailedPolicy reports whether the message of an error 42501 is about a row that violates a policy.
func IsFailedPolicy(message string) bool {
	return strings.Contains(message, "violates row-level security policy")
}

// QuotesKey reports whether the detail of an error 40001 shows a key.
func QuotesKey(detail string) bool { return strings.HasPrefix(detail, "Key (") }

// IsConcurrentChange reports whether the message of an error 40001 blames another transaction.
func IsConcurrentChange(message string) bool {
	return strings.HasPrefix(message, "could not serialize access")
}

// IsShuttingDown reports whether the message of an error 57P03 is that of a worker which stops.
func IsShuttingDown(message string) bool { return strings.Contains(message, "worker is shutting down") }

// QueryBudget returns the size of the query's own budget of memory or of spill files, if a message says that it is exhausted.
// Otherwise it returns "".
func QueryBudget(message string) (size string) {
	if found := queryBudget().FindStringSubmatch(message); found != nil {
		return found[1]
	}
	return ""
}

// The texts in Skein's stored records. They must not change.

// The details of the error that a tablet stores for an aborted transaction.
const (
	AbortedAfterPrepare  = "The tablet had prepared it."
	AbortedBeforePrepare = "The tablet had not prepared it."
)

// WasPrepared reports whether a tablet's stored error is that of an abort after a Prepare.
func WasPrepared(detail string) bool { return detail == AbortedAfterPrepare }

// IsReleasedAbort reports whether a tablet's stored error is that of an abort under release 0.6, which stores no detail.
func IsReleasedAbort(message, detail, txn string) bool {
	return detail == "" && message == "transaction "+txn+" was aborted"
}

// RepairHint ends the error that a mirror stores for a table with a value that is not valid UTF-8.
const RepairHint = "Correct or delete the row in PostgreSQL."

// AsksForRepair reports whether a mirror's stored error has RepairHint.
func AsksForRepair(stored string) bool { return strings.Contains(stored, RepairHint) }

// The texts of libraries that export no type or value for an error.

// IsInvalidUTF8 reports whether arrow-go's validation has refused the text in an array.
func IsInvalidUTF8(err error) bool { return strings.Contains(err.Error(), "utf8") }

// IsOutOfSpace reports whether Badger quotes ENOSPC or EFBIG. Badger does not wrap the errors of the operating system.
func IsOutOfSpace(err error) bool {
	text := err.Error()
	return strings.Contains(text, "no space left on device") || strings.Contains(text, "file too large")
}

// IsReadOnlyVolume reports whether Badger quotes EROFS.
func IsReadOnlyVolume(err error) bool { return strings.Contains(err.Error(), "read-only file system") }

// IsSnapshotOutOfDate reports whether err is the error at which dragonboat abandons the truncation of a log.
func IsSnapshotOutOfDate(err error) bool { return err.Error() == "snapshot out of date" }

// IsLateTick reports whether a warning of dragonboat says that the ticks of its clock were late.
func IsLateTick(warning string) bool { return strings.Contains(warning, "LocalTick") }

// IsUnknownJSONField reports whether encoding/json has refused an unknown field. err may be nil.
func IsUnknownJSONField(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "json: unknown field ")
}

// IsTooDeepJSON reports whether jsontext has refused a document for its nesting.
func IsTooDeepJSON(err error) bool { return strings.Contains(err.Error(), "max depth") }

// UnknownYAMLField returns the name of the field that the YAML decoder has refused as unknown, or else "". It returns only
// a short and plain name, because another may be a misplaced secret.
func UnknownYAMLField(err error) string {
	if found := regexp.MustCompile(`field ([a-z0-9_-]{1,24}) not found`).FindStringSubmatch(err.Error()); found != nil {
		return found[1]
	}
	return ""
}

// IsFailedConnect reports whether the message of gRPC's status Unavailable says that no connection was made. A message
// with a SQLSTATE comes from a server.
func IsFailedConnect(message string) bool {
	return strings.Contains(message, "connect") && !strings.Contains(message, "SQLSTATE")
}

// IsClosedBeforePreface reports whether gRPC says that the server has closed a new connection without a word of HTTP/2.
func IsClosedBeforePreface(err error) bool {
	return strings.Contains(err.Error(), "error reading server preface")
}

// WithoutResponse returns an error of net/http without the malformed response that it quotes.
func WithoutResponse(err error) string {
	text, _, _ := strings.Cut(err.Error(), ` "`)
	return text
}

// WithoutURLs returns an error of pflag without the URLs in the bad value that it quotes.
func WithoutURLs(err error) string {
	return regexp.MustCompile(`://[^"]*`).ReplaceAllString(err.Error(), "://...")
}

// IsNearToken reports whether a message of PostgreSQL's grammar is a syntax error that quotes a token.
func IsNearToken(message string) bool { return strings.HasPrefix(message, "syntax error at or near ") }

// QuotesToken reports whether a message of PostgreSQL's grammar quotes a token with the given text in it.
func QuotesToken(message, text string) bool { return strings.Contains(message, text) }

// IsInvalidByteSequence reports whether a message of PostgreSQL's grammar refuses an escape such as E'\xff'.
func IsInvalidByteSequence(message string) bool {
	return strings.HasPrefix(message, "invalid byte sequence")
}
