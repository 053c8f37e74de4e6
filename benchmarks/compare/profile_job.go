package main

import (
	"context"
	"fmt"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// A profileJob is the job of a profile before the quick origin, in the words of a node and of nginx.
type profileJob struct {
	profile, keys            string // of the mirror; further keys begin with a comma
	nginxHTTP, nginxLocation string
	nginxCache               string // further parameters of proxy_cache_path
	http2                    bool   // with TLS

	// enter gives a server that has started its load.
	enter func(b *bench, e *entrant, address string, c certificate, o *quickOrigin) (*entrant, error)
}

func (j profileJob) startNode(ctx context.Context, b *bench) (*entrant, error) {
	o, c, err := b.originAndCertificate()
	if err != nil {
		return nil, err
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, err
	}
	address := "127.0.0.1:" + ports[0]
	n, err := b.startNode(ctx, j.profile, j.registry(o, address, c))
	if err != nil {
		return nil, err
	}
	return j.enter(b, &entrant{name: "edgecache", server: n.process, node: n}, address, c, o)
}

// registry returns the configuration of the mirror.
func (j profileJob) registry(o *quickOrigin, address string, c certificate) string {
	keys := fmt.Sprintf(`name: origin, type: http, profile: %s, address: "http://%s", listen: %q%s`, j.profile, o.address, address, j.keys)
	if j.http2 {
		keys += fmt.Sprintf(", listen_tls: {cert: %q, key: %q}", c.file, c.keyFile)
	}
	return "  - {" + keys + "}\n"
}

func (j profileJob) startNginx(setting nginxSetting) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		o, c, err := b.originAndCertificate()
		if err != nil {
			return nil, err
		}
		blocks := nginxBlocks{main: "pcre_jit on;", http: setting.directives + j.nginxHTTP, location: j.nginxLocation, cache: j.nginxCache}
		if j.http2 {
			blocks.listen = "ssl http2"
			blocks.http += fmt.Sprintf(nginxTLS, c.file, c.keyFile)
		}
		server, address, err := b.startNginxWith(ctx, o.address, blocks)
		if err != nil {
			return nil, err
		}
		return j.enter(b, &entrant{name: setting.name, server: server}, address, c, o)
	}
}
