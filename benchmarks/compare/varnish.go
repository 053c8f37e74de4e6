package main

import (
	"context"
	"fmt"
	"net"
	"path/filepath"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// varnishConfig skips the checks of the built-in VCL, and two headers that a hit does not need.
const varnishConfig = `vcl 4.1;
backend origin { .host = "%s"; .port = "%s"; }
sub vcl_recv { %s return (hash); }
sub vcl_backend_response { set beresp.ttl = 1h; set beresp.grace = 24h; }
sub vcl_deliver { unset resp.http.Via; unset resp.http.X-Varnish; return (deliver); }
`

// varnishSilent masks what a request writes to Varnish's log in shared memory.
const varnishSilent = "vsl_mask=-Begin,-End,-Link,-Timestamp,-Hit,-Filters,-VCL_call,-VCL_return,-VCL_use,-ReqStart,-ReqAcct," +
	"-ReqMethod,-ReqURL,-ReqProtocol,-ReqHeader,-ReqUnset,-RespProtocol,-RespStatus,-RespReason,-RespHeader,-RespUnset," +
	"-BereqMethod,-BereqURL,-BereqProtocol,-BereqHeader,-BereqUnset,-BereqAcct,-BerespProtocol,-BerespStatus,-BerespReason,-BerespHeader,-BerespUnset," +
	"-BackendOpen,-BackendClose,-Fetch_Body,-Length,-Storage,-TTL,-ExpKill"

// siteVCL does the job of the profile site for our requests.
const siteVCL = `if (req.url ~ "^` + passedPath + `" || req.http.Authorization ||
		(req.http.Cookie && req.http.Cookie !~ "^` + ignoredCookies + `$")) { return (pass); }`

// startSiteVarnish is a cachingPeer without TLS, which stores only in memory.
func startSiteVarnish(ctx context.Context, b *bench, origin string, size room, _ *certificate) (*process, string, error) {
	return b.startVarnish(ctx, origin, siteVCL, size)
}

func varnishHits(ctx context.Context, b *bench) (*entrant, error) {
	o, err := b.origin()
	if err != nil {
		return nil, err
	}
	server, address, err := b.startVarnish(ctx, o.address, "", plainSite.room)
	if err != nil {
		return nil, err
	}
	url := "http://" + address + originPath + name
	return wrkLoad{url: url}.entrant(b, "Varnish", server), nil
}

// startVarnish starts Varnish with one pool of threads, which is right for one core.
// A thread lingers on its connection during the turns of the other sides, as it
// would under a steady load, and all threads exist from the start. Varnish does not
// unpack a packed body to check it. recv begins its vcl_recv.
func (b *bench) startVarnish(ctx context.Context, origin, recv string, size room) (_ *process, address string, err error) {
	if err := b.need("varnishd", "varnish"); err != nil {
		return nil, "", err
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, "", err
	}
	host, port, err := net.SplitHostPort(origin)
	if err != nil {
		return nil, "", err
	}
	config, err := b.write("varnish.vcl", fmt.Sprintf(varnishConfig, host, port, recv))
	if err != nil {
		return nil, "", err
	}
	address = "127.0.0.1:" + ports[0]
	server, err := b.start(ctx, serves("http://"+address+originPath+name), "varnishd", "-F", "-n", filepath.Join(b.dir, "varnish"), "-f", config,
		"-a", address, "-s", fmt.Sprintf("malloc,%dm", size.memory), "-p", "thread_pools=1", "-p", "thread_pool_min=500",
		"-p", "http_gzip_support=off", "-p", "timeout_linger=1", "-p", varnishSilent)
	return server, address, err
}
