package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/edgecache/edgecache/registry/registrytest"
)

var haproxy = unpacked{"haproxy", "usr/sbin/haproxy"}

// haproxyConfig logs nothing, and keeps its connections to the origin during the turns of the other sides.
// A buffer holds a whole page. Without process-vary, HAProxy would store no packed page.
const haproxyConfig = `global
	nbthread 1
	maxconn 4000
	tune.bufsize 65536
	ssl-default-bind-options ssl-min-ver TLSv1.3
	ssl-default-bind-ciphersuites TLS_AES_128_GCM_SHA256
defaults
	mode http
	timeout connect 5s
	timeout client 10m
	timeout server 1m
	http-reuse always
cache pages
	total-max-size %d
	max-age 3600
	process-vary on
listen site
	bind %s %s
	acl passes path_beg ` + passedPath + `
	acl passes req.fhdr(cookie) -m reg '^(?!` + ignoredCookies + `$)'
	http-request cache-use pages if !passes
	http-response cache-store pages
	server origin %s pool-purge-delay 10m
`

// startHAProxy is a cachingPeer. HAProxy has no store on disk.
func startHAProxy(ctx context.Context, b *bench, origin string, size room, c *certificate) (*process, string, error) {
	_, command, err := haproxy.find()
	if err != nil {
		return nil, "", err
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, "", err
	}
	address, secure := "127.0.0.1:"+ports[0], ""
	if c != nil {
		public, publicErr := os.ReadFile(c.file)
		key, keyErr := os.ReadFile(c.keyFile)
		both, err := b.write("haproxy.pem", string(public)+string(key))
		if err := errors.Join(publicErr, keyErr, err); err != nil {
			return nil, "", err
		}
		secure = "ssl crt " + both + " alpn h2,http/1.1"
	}
	config, err := b.write("haproxy.cfg", fmt.Sprintf(haproxyConfig, size.memory, address, secure, origin))
	if err != nil {
		return nil, "", err
	}
	server, err := b.start(ctx, accepts(address), "env", append(command, "-db", "-f", config)...)
	return server, address, err
}
