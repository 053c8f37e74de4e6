package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"
)

// nginxTLS makes nginx choose what Go chooses on a processor with instructions
// for AES. By itself it would take AES-256, which is slower. Both servers
// take the key exchange that the client offers.
const nginxTLS = `ssl_certificate %s; ssl_certificate_key %s;
	ssl_protocols TLSv1.3; ssl_conf_command Ciphersuites TLS_AES_128_GCM_SHA256; ssl_session_tickets on;`

func nginxOverTLS(ctx context.Context, b *bench) (*entrant, error) {
	o, err := b.origin()
	if err != nil {
		return nil, err
	}
	c, err := b.newCertificate()
	if err != nil {
		return nil, err
	}
	server, address, err := b.startNginx(ctx, o.address, "ssl", nginxPlain.directives+fmt.Sprintf(nginxTLS, c.file, c.keyFile))
	if err != nil {
		return nil, err
	}
	url := "https://" + address + originPath + name
	return wrkLoad{url: url}.entrant(b, "nginx", server), c.serves(url)
}

func nodeOverTLS(ctx context.Context, b *bench) (*entrant, error) {
	o, err := b.origin()
	if err != nil {
		return nil, err
	}
	c, err := b.newCertificate()
	if err != nil {
		return nil, err
	}
	n, config, err := b.configureNode("tls", fmt.Sprintf(plainRegistry, o.address))
	if err != nil {
		return nil, err
	}
	url := strings.Replace(n.service(name), "http:", "https:", 1) + "?view=document"
	n.process, err = b.start(ctx, func() error { return c.serves(url) },
		b.program, "serve", "--config", config, "--set", "http.tls.cert="+c.file, "--set", "http.tls.key="+c.keyFile)
	return wrkLoad{url: url}.ofNode(b, "edgecache", n), err
}

// A certificate is what a server shows. It has a key of P-256, and signs itself.
type certificate struct {
	file, keyFile string
	pool          *x509.CertPool
}

func (b *bench) newCertificate() (c certificate, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return c, err
	}
	template := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotBefore: time.Now(), NotAfter: time.Now().AddDate(1, 0, 0)}
	template.Subject.CommonName = "compare"
	signed, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return c, err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return c, err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})
	c.pool = x509.NewCertPool()
	c.pool.AppendCertsFromPEM(text)
	if c.file, err = b.write("cert.pem", string(text)); err != nil {
		return c, err
	}
	c.keyFile, err = b.write("key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})))
	return c, err
}

// client trusts the certificate, speaks HTTP/1.1, and keeps its connections.
func (c certificate) client() *http.Client {
	return &http.Client{Timeout: local.Timeout, Transport: &http.Transport{MaxIdleConnsPerHost: siteReaders, TLSClientConfig: &tls.Config{RootCAs: c.pool}}}
}

// serves checks that a URL answers with the document, over the TLS that both
// sides must speak, and that a second connection resumes the session of the first.
func (c certificate) serves(url string) error {
	client := &http.Client{Timeout: local.Timeout, Transport: &http.Transport{
		DisableKeepAlives: true, DisableCompression: true,
		TLSClientConfig: &tls.Config{RootCAs: c.pool, ClientSessionCache: tls.NewLRUClientSessionCache(1)},
	}}
	for _, resumes := range []bool{false, true} {
		resp, body, err := getWith(client, url)
		if err != nil {
			return err
		}
		switch s := resp.TLS; {
		case string(body) != document:
			return fmt.Errorf("%s: other bytes than the origin's: %q", url, body)
		case s.CipherSuite != tls.TLS_AES_128_GCM_SHA256: // only TLS 1.3 has it
			return fmt.Errorf("%s: %s, but TLS_AES_128_GCM_SHA256 expected", url, tls.CipherSuiteName(s.CipherSuite))
		case resumes && !s.DidResume:
			return fmt.Errorf("%s: the second connection did not resume the session", url)
		}
	}
	return nil
}
