package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/sasl"

	"skein/cmd/skein/internal/consume/topic"
	"skein/cmd/skein/internal/records/registry"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

const (
	kafkaUserVariable        = "SKEIN_KAFKA_USER"
	kafkaPasswordVariable    = "SKEIN_KAFKA_PASSWORD"
	registryUserVariable     = "SKEIN_REGISTRY_USER"
	registryPasswordVariable = "SKEIN_REGISTRY_PASSWORD"
	registryTokenVariable    = "SKEIN_REGISTRY_TOKEN"
)

// kafkaFlags secure the connections to the brokers.
type kafkaFlags struct {
	tls                           bool
	ca, cert, key                 string
	mechanism, user, passwordFile string
}

func (k *kafkaFlags) add(f *pflag.FlagSet) {
	f.BoolVar(&k.tls, "kafka-tls", false, "connect to the brokers with TLS")
	f.StringVar(&k.ca, "kafka-ca", "", "PEM file with the CA of the brokers' certificates, empty for the system's; turns on TLS")
	f.StringVar(&k.cert, "kafka-cert", "", "PEM file with a client certificate for the brokers; turns on TLS")
	f.StringVar(&k.key, "kafka-key", "", "PEM file with the key of that certificate")
	f.StringVar(&k.mechanism, "kafka-sasl", "", "SASL mechanism: plain, scram-sha-256 or scram-sha-512")
	f.StringVar(&k.user, "kafka-user", os.Getenv(kafkaUserVariable), "user for SASL; "+kafkaUserVariable+" sets the default")
	f.StringVar(&k.passwordFile, "kafka-password-file", "", "file with that user's password, which may also be in "+kafkaPasswordVariable)
}

// secure sets the TLS and SASL of a configuration.
func (k *kafkaFlags) secure(c *topic.Config, insecure bool) (err error) {
	c.TLS, err = k.tlsConfig()
	if err != nil || k.mechanism+k.user+k.passwordFile == "" {
		return err
	}
	if k.mechanism == "" || k.user == "" {
		return errors.New("a login to Kafka needs both --kafka-sasl and --kafka-user")
	}
	password, err := readPassword(k.passwordFile, kafkaPasswordVariable, fmt.Sprintf("Password of %s in Kafka: ", k.user), "--kafka-password-file")
	if err == nil {
		c.SASL, err = topic.Mechanism(k.mechanism, k.user, password)
	}
	if exposed := c.TLS == nil && strings.EqualFold(k.mechanism, "plain"); exposed && !insecure {
		c.SASL = localMechanism{c.SASL}
	}
	return err
}

// localMechanism logs in only to brokers on this machine. A local broker may advertise others.
type localMechanism struct{ sasl.Mechanism }

func (m localMechanism) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	if isRemote(host) {
		return nil, nil, sqlstate.New(sqlstate.InvalidAuthorization, "--kafka-sasl plain would send the password to %s unencrypted", host).WithHint("Add --kafka-tls, or --insecure.")
	}
	return m.Mechanism.Authenticate(ctx, host)
}

func (k *kafkaFlags) tlsConfig() (*tls.Config, error) {
	if !k.tls && k.ca+k.cert+k.key == "" {
		return nil, nil
	}
	config, err := client.Access{CA: k.ca}.TLS()
	if err != nil || k.cert+k.key == "" {
		return config, err
	}
	// Each connection reads the files, so that a renewed certificate needs no restart.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(k.cert, k.key)
		if err != nil {
			return nil, fmt.Errorf("--kafka-cert and --kafka-key: %w", err)
		}
		return &pair, nil
	}
	_, err = config.GetClientCertificate(nil)
	return config, err
}

// isRemote reports whether a host, with or without a port, is another machine.
func isRemote(address string) bool {
	host := (&url.URL{Host: address}).Hostname()
	return !strings.EqualFold(host, "localhost") && !net.ParseIP(host).IsLoopback()
}

// registryFlags choose the format of values, and the schema registry.
type registryFlags struct {
	registry.Config
	format, ca, passwordFile string
}

func (r *registryFlags) add(f *pflag.FlagSet) {
	f.StringVar(&r.format, "format", "json", "format of the values: json or avro")
	f.StringVar(&r.URL, "schema-registry", "", "URL of the schema registry, for Avro; a bearer token may be in "+registryTokenVariable)
	f.StringVar(&r.ca, "registry-ca", "", "PEM file with the CA of the registry's certificate, empty for the system's")
	f.StringVar(&r.User, "registry-user", os.Getenv(registryUserVariable), "user of the registry; "+registryUserVariable+" sets the default")
	f.StringVar(&r.passwordFile, "registry-password-file", "", "file with that user's password, which may also be in "+registryPasswordVariable)
}

// client returns nil unless keys or values are Avro.
func (r *registryFlags) client(insecure, avroKeys bool) (_ *registry.Client, err error) {
	switch {
	case r.format != "json" && r.format != "avro":
		return nil, fmt.Errorf("--format %q is not json or avro", r.format)
	case (r.format == "avro" || avroKeys) != (r.URL != ""):
		return nil, errors.New("give --format avro and --schema-registry together; --key-format avro also needs the registry")
	case r.URL == "":
		return nil, nil
	}
	r.Token = os.Getenv(registryTokenVariable)
	address, err := url.Parse(r.URL) // registry.New reports a bad URL.
	exposed := err == nil && address.Scheme == "http" && isRemote(address.Host)
	if exposed && r.User+r.Token != "" && !insecure {
		return nil, errors.New("the registry's password or token would be sent unencrypted; use https://, or --insecure")
	}
	r.TLS, err = (client.Access{CA: r.ca}).TLS()
	if err != nil {
		return nil, err
	}
	if r.User != "" {
		prompt := fmt.Sprintf("Password of %s in the registry: ", r.User)
		r.Password, err = readPassword(r.passwordFile, registryPasswordVariable, prompt, "--registry-password-file")
		if err != nil {
			return nil, err
		}
	}
	return registry.New(r.Config)
}
