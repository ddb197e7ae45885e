package kafkatest

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"

	"skein/internal/base/certfiles/certtest"
)

// properties takes the plain, the secure and the controller's address, the data folder and the key store.
// A killed broker can register again only after its session has ended, so the session is short.
const properties = `process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://%[1]s,SASL_SSL://%[2]s,CONTROLLER://%[3]s
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
controller.quorum.voters=1@%[3]s
broker.heartbeat.interval.ms=500
broker.session.timeout.ms=5000
log.dirs=%[4]s
log.cleaner.dedupe.buffer.size=4194304
log.cleaner.backoff.ms=1000
log.index.size.max.bytes=1048576
auto.create.topics.enable=false
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
ssl.keystore.type=PEM
ssl.keystore.location=%[5]s
sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512
listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
`

// configure chooses the addresses, and writes the certificate and the settings.
func (b *Broker) configure() error {
	addresses, err := freeAddresses(3)
	if err != nil {
		return err
	}
	b.Address, b.SecureAddress = addresses[0], addresses[1]
	keyStore := filepath.Join(b.dir, "keystore.pem")
	b.CA, err = writeKeyStore(keyStore)
	if err != nil {
		return err
	}
	text := fmt.Appendf(nil, properties, b.Address, b.SecureAddress, addresses[2], filepath.Join(b.dir, "data"), keyStore)
	return os.WriteFile(b.configFile(), text, 0o600)
}

// freeAddresses returns addresses that were free a moment ago. Java takes seconds to listen on them, so
// they lie outside the ranges of outgoing connections and of the end-to-end harness.
func freeAddresses(n int) (addresses []string, _ error) {
	const first, ports = 19_100, 900
	for _, port := range rand.Perm(ports) {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", first+port))
		if err != nil {
			continue // It is in use.
		}
		if err := l.Close(); err != nil {
			return nil, err
		}
		if addresses = append(addresses, l.Addr().String()); len(addresses) == n {
			return addresses, nil
		}
	}
	return nil, fmt.Errorf("no %d ports are free", n)
}

// writeKeyStore writes a new key in PKCS #8, as Kafka requires, and its certificate. It returns the authority's file.
func writeKeyStore(path string) (string, error) {
	ca, err := certtest.NewCA(filepath.Dir(path))
	if err != nil {
		return "", err
	}
	files, err := ca.Make("broker")
	if err != nil {
		return "", err
	}
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		return "", err
	}
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		return "", err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})...)
	return files.CA, os.WriteFile(path, text, 0o600)
}
