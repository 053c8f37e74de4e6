package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/registry/registrytest"
)

const varnishConfig = `vcl 4.1;
backend origin { .host = "%s"; .port = "%s"; }
sub vcl_backend_response { set beresp.ttl = 1h; set beresp.grace = 24h; }
`

// startVarnish runs Varnish and returns the URL of its copy of the document.
func (b *bench) startVarnish(ctx context.Context, o *origin) (string, error) {
	if err := b.need("varnishd", "varnish"); err != nil {
		return "", err
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return "", err
	}
	host, port, err := net.SplitHostPort(o.address)
	if err != nil {
		return "", err
	}
	config, err := b.write("varnish.vcl", fmt.Sprintf(varnishConfig, host, port))
	if err != nil {
		return "", err
	}
	url := "http://127.0.0.1:" + ports[0] + originPath + name
	_, err = b.start(ctx, serves(url), "varnishd", "-F", "-n", filepath.Join(b.dir, "varnish"), "-f", config,
		"-a", "127.0.0.1:"+ports[0], "-s", "malloc,256m")
	return url, err
}

// serves returns a function that checks whether a URL answers with the
// document.
func serves(url string) func() error {
	return func() error {
		body, _, err := get(url)
		if err == nil && string(body) != document {
			err = fmt.Errorf("%s: other bytes than the origin's: %q", url, body)
		}
		return err
	}
}

// accepts returns a function that checks whether something listens at an
// address.
func accepts(address string) func() error {
	return func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	}
}

// startRedis runs Redis without persistence, stores the document there, and
// returns the port.
func (b *bench) startRedis(ctx context.Context) (string, error) {
	if err := b.need("redis-server", "redis-server"); err != nil {
		return "", err
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return "", err
	}
	holds := func() error {
		if _, err := redis(ports[0], "SET", name, document); err != nil {
			return err
		}
		value, err := redis(ports[0], "GET", name)
		if err == nil && value != document {
			err = fmt.Errorf("redis has other bytes than the origin: %q", value)
		}
		return err
	}
	_, err = b.start(ctx, holds, "redis-server", "--port", ports[0], "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", b.dir)
	return ports[0], err
}

// redis sends one command and returns its answer.
func redis(port string, words ...string) (string, error) {
	conn, err := net.Dial("tcp", "127.0.0.1:"+port)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	var request strings.Builder
	fmt.Fprintf(&request, "*%d\r\n", len(words))
	for _, w := range words {
		fmt.Fprintf(&request, "$%d\r\n%s\r\n", len(w), w)
	}
	if _, err := io.WriteString(conn, request.String()); err != nil {
		return "", err
	}
	r := bufio.NewReader(conn)
	line, err := r.ReadString('\n')
	if err != nil {
		return "", err
	}
	line = strings.TrimRight(line, "\r\n")
	size, bulk := strings.CutPrefix(line, "$")
	if !bulk {
		return line, nil
	}
	n, err := strconv.Atoi(size)
	if err != nil || n < 0 {
		return "", fmt.Errorf("redis answered %q", line)
	}
	value := make([]byte, n)
	_, err = io.ReadFull(r, value)
	return string(value), err
}
