// Package kube reads a node's zone from the Kubernetes API server, with the service account of a pod.
package kube

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// ZoneLabel is the label of a node that names its zone.
const ZoneLabel = "topology.kubernetes.io/zone"

const (
	timeout      = 5 * time.Second
	maxNodeBytes = 4 << 20
)

// API holds the settings for connecting to an API server.
type API struct {
	Host, Port string
	Account    string // the directory with the files token and ca.crt
}

// InCluster returns the API that Kubernetes gives to a pod.
func InCluster() API {
	return API{os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"), "/var/run/secrets/kubernetes.io/serviceaccount"}
}

// Zone returns a node's ZoneLabel, or "" if it has none.
func (a API) Zone(ctx context.Context, node string) (string, error) {
	var object struct {
		Metadata struct {
			Labels map[string]string `json:"labels"`
		} `json:"metadata"`
	}
	if err := a.get(ctx, "/api/v1/nodes/"+url.PathEscape(node), &object); err != nil {
		return "", fmt.Errorf("reading the zone of the Kubernetes node %q: %w", node, err)
	}
	return object.Metadata.Labels[ZoneLabel], nil
}

func (a API) get(ctx context.Context, path string, object any) (err error) {
	if a.Host == "" || a.Port == "" {
		return errors.New("KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set")
	}
	token, tokenErr := os.ReadFile(filepath.Join(a.Account, "token"))
	authority, err := os.ReadFile(filepath.Join(a.Account, "ca.crt"))
	if err := errors.Join(tokenErr, err); err != nil {
		return fmt.Errorf("the pod needs its service account mounted: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority) {
		return errors.New("the service account's ca.crt holds no certificate")
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+net.JoinHostPort(a.Host, a.Port)+path, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	request.Header.Set("Accept", "application/json")
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, DisableKeepAlives: true}
	response, err := transport.RoundTrip(request) // It follows no redirect.
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	switch response.StatusCode {
	case http.StatusOK:
		return json.NewDecoder(io.LimitReader(response.Body, maxNodeBytes)).Decode(object)
	case http.StatusForbidden:
		return errors.New("the pod's service account may not get nodes; bind it to a ClusterRole that allows that")
	}
	return fmt.Errorf("the API server answers %s", response.Status)
}
