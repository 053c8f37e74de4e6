package textfile

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
)

// ReadKeyPair does the same as [tls.LoadX509KeyPair], for files in any form
// that editors save.
func ReadKeyPair(cert, key string) (tls.Certificate, error) {
	certPEM, err := ReadPEM(cert)
	if err != nil {
		return tls.Certificate{}, err
	}
	keyPEM, err := ReadPEM(key)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certPEM, keyPEM)
}

// ReadAuthorities returns the certificates in a file. It is an error if there
// are none.
func ReadAuthorities(path string) (*x509.CertPool, error) {
	pem, err := ReadPEM(path)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s holds no PEM certificate", path)
	}
	return pool, nil
}

// ReadPEM returns the text of a file with PEM blocks, in any form that editors
// save.
func ReadPEM(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if isDER(data) {
		return nil, fmt.Errorf("%s: in binary form (DER); PEM expected, which begins with -----BEGIN", path)
	}
	return Decode(data), nil
}

// isDER reports whether data is an ASN.1 sequence of more than 127 bytes.
func isDER(data []byte) bool { return len(data) > 2 && data[0] == 0x30 && data[1]&0xf0 == 0x80 }
