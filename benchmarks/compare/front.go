package main

import (
	"context"
	"fmt"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// A front is one job before the quick origin, in the words of a node and of nginx.
type front struct {
	profile, keys            string // of the mirror; further keys begin with a comma
	nginxHTTP, nginxLocation string
	http2                    bool // with TLS

	// enter gives a server that has started its load.
	enter func(b *bench, e *entrant, address string, c certificate, o *quickOrigin) (*entrant, error)
}

func (f front) startNode(ctx context.Context, b *bench) (*entrant, error) {
	o, c, err := b.originAndCertificate()
	if err != nil {
		return nil, err
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, err
	}
	address := "127.0.0.1:" + ports[0]
	keys := fmt.Sprintf(`name: origin, type: http, profile: %s, address: "http://%s", listen: %q%s`, f.profile, o.address, address, f.keys)
	if f.http2 {
		keys += fmt.Sprintf(", listen_tls: {cert: %q, key: %q}", c.file, c.keyFile)
	}
	n, err := b.startNode(ctx, f.profile, "  - {"+keys+"}\n")
	if err != nil {
		return nil, err
	}
	return f.enter(b, &entrant{name: "edgecache", server: n.process, node: n}, address, c, o)
}

func (f front) startNginx(setting nginxSetting) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		o, c, err := b.originAndCertificate()
		if err != nil {
			return nil, err
		}
		blocks := nginxBlocks{main: "pcre_jit on;", http: setting.directives + f.nginxHTTP, location: f.nginxLocation}
		if f.http2 {
			blocks.listen = "ssl http2"
			blocks.http += fmt.Sprintf(nginxTLS, c.file, c.keyFile)
		}
		server, address, err := b.startNginxWith(ctx, o.address, blocks)
		if err != nil {
			return nil, err
		}
		return f.enter(b, &entrant{name: setting.name, server: server}, address, c, o)
	}
}
