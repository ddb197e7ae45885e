package app

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"math"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"skein/catalog"
	"skein/internal/base/certfiles"
	"skein/internal/cli/config"
)

// nodeTLS is mutual TLS between the nodes of one cluster. It implements
// consensus.Certificates.
type nodeTLS struct {
	source  *certfiles.Source
	cluster string
}

// unassigned is the node id of a worker that has not been given one yet.
const unassigned = math.MaxUint64

// openNodeTLS reads the configured certificate files, or returns nil for plaintext. The process's certificate
// determines the cluster, and must be issued to node (0 for a gateway). The workers' shared certificate is valid for
// every node.
func openNodeTLS(c config.NodeTLS, node uint64, logger *slog.Logger) (*nodeTLS, error) {
	if !c.On() {
		return nil, nil
	}
	source, err := certfiles.Open(certfiles.Files{CA: c.CA, Cert: c.Cert, Key: c.Key}, logger)
	if err != nil {
		return nil, err
	}
	owner, err := certfiles.OwnerOf(source.Leaf())
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", c.Cert, err)
	}
	if owner.Node != node && (!owner.Workers || node == 0) {
		if node == unassigned {
			return nil, fmt.Errorf("%s is the certificate of %s; a worker without a node id needs the one for %s", c.Cert, owner, certfiles.Owner{Cluster: owner.Cluster, Workers: true}.URI())
		}
		return nil, fmt.Errorf("%s is the certificate of %s, this is %s", c.Cert, owner, certfiles.Owner{Cluster: owner.Cluster, Node: node})
	}
	return &nodeTLS{source, owner.Cluster}, nil
}

// owner returns to whom a certificate of this cluster was issued.
func (t *nodeTLS) owner(leaf *x509.Certificate) (certfiles.Owner, error) {
	owner, err := certfiles.OwnerOf(leaf)
	if err == nil && owner.Cluster != t.cluster {
		err = fmt.Errorf("the certificate is that of %s, this is cluster %q", owner, t.cluster)
	}
	return owner, err
}

// Node returns the worker to which a certificate of this cluster was issued, or 0 for the workers' shared certificate.
func (t *nodeTLS) Node(leaf *x509.Certificate) (catalog.NodeID, error) {
	owner, err := t.owner(leaf)
	if err == nil && owner.Node == 0 && !owner.Workers {
		err = fmt.Errorf("the certificate is that of %s, a worker's is needed", owner)
	}
	return catalog.NodeID(owner.Node), err
}

func (t *nodeTLS) isNode(leaf *x509.Certificate) error {
	_, err := t.Node(leaf)
	return err
}

// Server is for a listener that only workers may connect to.
func (t *nodeTLS) Server() *tls.Config { return t.source.Server(t.isNode) }

// Client is for connections to workers.
func (t *nodeTLS) Client() *tls.Config { return t.source.Client(t.isNode) }

// serverOptions are for a worker's Flight service, which workers that were not
// removed and gateways may connect to.
func (t *nodeTLS) serverOptions(removed func(catalog.NodeID) bool) []grpc.ServerOption {
	if t == nil {
		return nil
	}
	return []grpc.ServerOption{grpc.Creds(credentials.NewTLS(t.source.Server(func(leaf *x509.Certificate) error {
		owner, err := t.owner(leaf)
		if err == nil && owner.Node != 0 && removed(catalog.NodeID(owner.Node)) {
			err = fmt.Errorf("%s was removed", owner)
		}
		return err
	})))}
}

// dialOptions are for connections to workers. nodeAt returns the node that is expected at an address, or 0 if it is
// unknown.
func (t *nodeTLS) dialOptions(nodeAt func(address string) catalog.NodeID) []grpc.DialOption {
	if t == nil {
		return nil
	}
	return []grpc.DialOption{grpc.WithTransportCredentials(&nodeCredentials{t, nodeAt})}
}

// nodeCredentials check that the worker at an address is the expected node.
type nodeCredentials struct {
	tls    *nodeTLS
	nodeAt func(string) catalog.NodeID
}

// ClientHandshake implements credentials.TransportCredentials.
func (c *nodeCredentials) ClientHandshake(ctx context.Context, address string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return credentials.NewTLS(c.tls.source.Client(func(leaf *x509.Certificate) error {
		node, err := c.tls.Node(leaf)
		if want := c.nodeAt(address); err == nil && want != 0 && node != 0 && node != want {
			err = fmt.Errorf("node %d answers at %s, where node %d should be", node, address, want)
		}
		return err
	})).ClientHandshake(ctx, address, conn)
}

// ServerHandshake implements credentials.TransportCredentials.
func (c *nodeCredentials) ServerHandshake(net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, fmt.Errorf("these credentials are a client's")
}

// Info implements credentials.TransportCredentials.
func (c *nodeCredentials) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

// Clone implements credentials.TransportCredentials.
func (c *nodeCredentials) Clone() credentials.TransportCredentials {
	return &nodeCredentials{c.tls, c.nodeAt}
}

// OverrideServerName implements credentials.TransportCredentials. Nodes are known
// by their certificates' URIs, not by names.
func (c *nodeCredentials) OverrideServerName(string) error { return nil }
