package main

import (
	"context"
	"fmt"
)

// plainRegistry is the configuration of one registry with a TTL of an hour, so
// that all lookups of a round are hits.
const plainRegistry = `  - {name: origin, type: httpjson, address: "http://%s", path: "` + originPath + `{name}", ttl: 1h}
`

// earlierRegistry is the configuration of a file registry that stands before
// another registry.
const earlierRegistry = `  - {name: files, type: file, path: %q}
`

func (b *bench) origin() (*origin, error) {
	return once(b, "origin", func() (*origin, error) { return b.newOrigin(nil) })
}

// plain returns a node with one registry. The node holds the document already.
func (b *bench) plain(ctx context.Context) (*node, error) {
	return once(b, "plain", func() (*node, error) {
		o, err := b.origin()
		if err != nil {
			return nil, err
		}
		n, err := b.startNode(ctx, "plain", fmt.Sprintf(plainRegistry, o.address))
		if err != nil {
			return nil, err
		}
		_, err = n.hits(ctx, n.service(name))
		return n, err
	})
}

// lookup returns a contender that loads a node's URL.
func (b *bench) lookup(side, url string) contender { return contender{side, b.wrk(url)} }

func hitFasthttp(ctx context.Context, b *bench) (result, error) {
	n, err := b.plain(ctx)
	if err != nil {
		return result{}, err
	}
	url := n.service(name)
	bare, err := b.startBare(ctx, "bare", url)
	if err != nil {
		return result{}, err
	}
	return b.versus(ctx, b.lookup("edgecache", url), contender{"bare fasthttp", b.wrk(bare)})
}

// documentURL returns where a node has shown that it serves the origin's bytes.
func (b *bench) documentURL(ctx context.Context) (string, error) {
	n, err := b.plain(ctx)
	if err != nil {
		return "", err
	}
	url := n.service(name) + "?view=document"
	return url, serves(url)()
}

// hitDocument compares hits of the document with hits of a peer.
func hitDocument(ctx context.Context, b *bench, peer func(*origin) (contender, error)) (result, error) {
	o, err := b.origin()
	if err != nil {
		return result{}, err
	}
	url, err := b.documentURL(ctx)
	if err != nil {
		return result{}, err
	}
	theirs, err := peer(o)
	if err != nil {
		return result{}, err
	}
	return b.versus(ctx, b.lookup("edgecache", url), theirs)
}

func hitNginx(ctx context.Context, b *bench) (result, error) {
	return hitDocument(ctx, b, func(o *origin) (contender, error) {
		url, err := b.nginxDocument(ctx, nginxSetup{label: "nginx", origin: o.address})
		return contender{"nginx", b.wrk(url)}, err
	})
}

func hitVarnish(ctx context.Context, b *bench) (result, error) {
	return hitDocument(ctx, b, func(o *origin) (contender, error) {
		url, err := b.startVarnish(ctx, o)
		return contender{"Varnish", b.wrk(url)}, err
	})
}

func hitRedis(ctx context.Context, b *bench) (result, error) {
	return hitDocument(ctx, b, func(*origin) (contender, error) {
		port, err := b.startRedis(ctx)
		return contender{"Redis GET", b.redisGet(port, name)}, err
	})
}

func hitSelected(ctx context.Context, b *bench) (result, error) {
	n, err := b.plain(ctx)
	if err != nil {
		return result{}, err
	}
	url := n.service(name)
	return b.versus(ctx, b.lookup("edgecache ?tag=v1", url+"?tag=v1"), b.lookup("edgecache", url))
}

func hitResolved(ctx context.Context, b *bench) (result, error) {
	n, err := b.plain(ctx)
	if err != nil {
		return result{}, err
	}
	o, err := b.origin()
	if err != nil {
		return result{}, err
	}
	file, err := b.write("services.yaml", "services:\n  - {name: other, instances: [{address: 10.1.0.1, port: 80}]}\n")
	if err != nil {
		return result{}, err
	}
	second, err := b.startNode(ctx, "second", fmt.Sprintf(earlierRegistry+plainRegistry, file, o.address))
	if err != nil {
		return result{}, err
	}
	if _, err := second.hits(ctx, second.service(name)); err != nil {
		return result{}, err
	}
	return b.versus(ctx, b.lookup("edgecache, second of two", second.service(name)), b.lookup("edgecache, the only one", n.service(name)))
}
