// Package driver loads ADBC's Flight SQL driver, a shared library, for the tests.
//
// ADBC's package drivermgr links the whole driver manager, but offers only a part of its calls
// to Go. This package adds those that the tests need: options that are read, result schemas,
// partitions and cancellation.
package driver

import (
	"context"
	"errors"
	"maps"
	"os"

	"github.com/apache/arrow-adbc/go/adbc"
	"github.com/apache/arrow-adbc/go/adbc/drivermgr"
)

// Options of the Flight SQL driver.
const (
	OptionAuthorizationHeader      = "adbc.flight.sql.authorization_header"
	OptionBoolSessionOptionPrefix  = "adbc.flight.sql.session.optionbool."
	OptionCookieMiddleware         = "adbc.flight.sql.rpc.with_cookie_middleware"
	OptionEraseSessionOptionPrefix = "adbc.flight.sql.session.optionerase."
	OptionRPCCallHeaderPrefix      = "adbc.flight.sql.rpc.call_header."
	OptionSessionOptionPrefix      = "adbc.flight.sql.session.option."
	OptionSSLRootCerts             = "adbc.flight.sql.client_option.tls_root_certs"
)

// Library returns the path of the shared library.
func Library() (string, error) {
	if path := os.Getenv("ADBC_FLIGHTSQL_LIBRARY"); path != "" {
		return path, nil
	}
	return "", errors.New("ADBC_FLIGHTSQL_LIBRARY must name the library of the Flight SQL driver; `make test-adbc` installs it and runs these tests")
}

// Driver implements adbc.Driver.
type Driver struct{}

// NewDatabase loads the library.
func (Driver) NewDatabase(options map[string]string) (adbc.Database, error) {
	library, err := Library()
	if err != nil {
		return nil, err
	}
	all := map[string]string{"driver": library}
	maps.Copy(all, options)
	db, err := drivermgr.Driver{}.NewDatabase(all)
	if err != nil {
		return nil, err
	}
	return &database{Database: db}, nil
}

type database struct {
	adbc.Database
	otherOptions
}

func (d *database) SetOption(key, value string) error {
	return d.SetOptions(map[string]string{key: value})
}

func (d *database) Open(ctx context.Context) (adbc.Connection, error) {
	conn, err := d.Database.Open(ctx)
	if err != nil {
		return nil, err
	}
	return &connection{Connection: conn}, nil
}

type connection struct {
	adbc.Connection
	otherOptions
}

func (c *connection) SetOption(key, value string) error {
	return c.Connection.(adbc.PostInitOptions).SetOption(key, value)
}

func (c *connection) NewStatement() (adbc.Statement, error) {
	s, err := c.Connection.NewStatement()
	if err != nil {
		return nil, err
	}
	return &Statement{Statement: s, conn: c.Connection}, nil
}

// Statement is the type of this driver's statements.
type Statement struct {
	adbc.Statement
	otherOptions
	conn    adbc.Connection
	ingests bool
}

// SetOption implements a part of adbc.Statement.
func (s *Statement) SetOption(key, value string) error {
	s.ingests = s.ingests || key == adbc.OptionKeyIngestTargetTable
	return s.Statement.SetOption(key, value)
}

// SetSqlQuery begins with a new statement after an ingest. The driver keeps the ingested batch,
// and would refuse the query without asking the server.
func (s *Statement) SetSqlQuery(query string) error {
	if s.ingests {
		next, err := s.conn.NewStatement()
		if err := errors.Join(err, s.Close()); err != nil {
			return err
		}
		s.Statement, s.ingests = next, false
	}
	return s.Statement.SetSqlQuery(query)
}

// otherOptions completes adbc.GetSetOptions with the calls that no test makes.
type otherOptions struct{}

var errNotPassedOn = adbc.Error{Code: adbc.StatusNotImplemented, Msg: "package driver does not pass this call on"}

func (otherOptions) GetOption(string) (string, error)        { return "", errNotPassedOn }
func (otherOptions) GetOptionBytes(string) ([]byte, error)   { return nil, errNotPassedOn }
func (otherOptions) GetOptionInt(string) (int64, error)      { return 0, errNotPassedOn }
func (otherOptions) GetOptionDouble(string) (float64, error) { return 0, errNotPassedOn }
func (otherOptions) SetOptionBytes(string, []byte) error     { return errNotPassedOn }
func (otherOptions) SetOptionInt(string, int64) error        { return errNotPassedOn }
func (otherOptions) SetOptionDouble(string, float64) error   { return errNotPassedOn }
