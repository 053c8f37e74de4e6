package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/registry/registrytest"
)

const (
	mirrorRegistry = `  - {name: api, type: http, address: "http://%s", listen: %q, rules: [{path: "/passed/*", pass: true}]}
`
	// The origin is an nginx that serves files, so that it limits neither side.
	mirrorFiles = `location /stored/ { alias %[1]s/; expires 1h; } location /passed/ { alias %[1]s/; }`

	// nginx keeps a connection to the origin for each client, as the node does.
	passingUpstream = ` upstream passing { server %s; keepalive 128; keepalive_requests 100000000; }`
	passingLocation = `location /passed/ { proxy_pass http://passing; proxy_http_version 1.1; proxy_set_header Connection ""; }`
)

// mirrorBodies are the files of the origin.
var mirrorBodies = map[string]string{"1k.json": document, "100k.json": strings.Repeat(document, 100<<10/len(document))}

// mirrors are a node and an nginx in front of the same origin, as host:port.
type mirrors struct{ ours, theirs, theirsLarge string }

func (b *bench) mirrors(ctx context.Context) (mirrors, error) {
	return once(b, "mirrors", func() (m mirrors, err error) {
		for file, body := range mirrorBodies {
			if _, err := b.write(file, body); err != nil {
				return m, err
			}
		}
		origin, err := b.startNginx(ctx, nginxSetup{
			label: "mirrored", origin: "127.0.0.1:1", locations: fmt.Sprintf(mirrorFiles, b.dir), besideLoad: true,
		})
		if err != nil {
			return m, err
		}
		ports, err := registrytest.FreePorts(1)
		if err != nil {
			return m, err
		}
		m.ours = "127.0.0.1:" + ports[0]
		if _, err := b.startNode(ctx, "mirror", fmt.Sprintf(mirrorRegistry, origin, m.ours)); err != nil {
			return m, err
		}
		m.theirs, err = b.startNginx(ctx, nginxSetup{
			label: "nginx-mirror", origin: origin, directives: fmt.Sprintf(passingUpstream, origin), locations: passingLocation,
		})
		if err != nil {
			return m, err
		}
		m.theirsLarge, err = b.startNginx(ctx, nginxSetup{label: "nginx-large", origin: origin, directives: sendfile})
		return m, err
	})
}

// mirrorNginx compares the answers for a file of the origin. cacheStatus begins what the
// node must say of its second answer.
func mirrorNginx(folder, file, cacheStatus string) func(context.Context, *bench) (result, error) {
	return func(ctx context.Context, b *bench) (result, error) {
		m, err := b.mirrors(ctx)
		if err != nil {
			return result{}, err
		}
		if len(mirrorBodies[file]) > 64<<10 {
			m.theirs = m.theirsLarge
		}
		ours, theirs := "http://"+m.ours+folder+file, "http://"+m.theirs+folder+file
		for i, url := range []string{theirs, ours, ours} {
			body, header, err := get(url)
			if err != nil {
				return result{}, err
			}
			if said := header.Get("Cache-Status"); string(body) != mirrorBodies[file] || i == 2 && !strings.HasPrefix(said, cacheStatus) {
				return result{}, fmt.Errorf("%s: %d bytes with Cache-Status %q; the origin's file with %q expected", url, len(body), said, cacheStatus)
			}
		}
		return b.versus(ctx, b.lookup("edgecache", ours), b.lookup("nginx", theirs))
	}
}
