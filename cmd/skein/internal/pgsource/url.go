package pgsource

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"skein/sqlstate"
)

// applicationName names the sessions, unless the URL gives another name.
const applicationName = "skein mirror"

// ParseURL returns errors that repeat no part of the URL, because any part may be a misplaced password.
func ParseURL(url string) (*pgx.ConnConfig, error) {
	malformed := sqlstate.New(sqlstate.InvalidParameter, "the source is not a valid URL of the form postgres://USER@HOST:PORT/DATABASE").
		WithHint("Check its options, and percent-encode characters such as @, / and #. PGPASSWORD can hold the password.")
	scheme, rest, _ := strings.Cut(url, "://")
	if scheme != "postgres" && scheme != "postgresql" {
		return nil, malformed
	}
	if end := strings.IndexAny(rest, "/?#"); end >= 0 && strings.Contains(rest[end:], "@") {
		return nil, malformed
	}
	config, err := pgx.ParseConfig(url)
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("reading a file that the source's options name: %w", file)
	} else if err != nil {
		return nil, malformed
	}
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = 15 * time.Second
	}
	delete(config.RuntimeParams, "replication")
	config.RuntimeParams["client_encoding"] = "UTF8"
	if config.RuntimeParams["application_name"] == "" {
		config.RuntimeParams["application_name"] = applicationName
	}
	return config, nil
}
