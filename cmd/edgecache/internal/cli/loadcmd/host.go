package loadcmd

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/load"
)

// settleHost lets a local node replay the log of one site whose name it lacks. Such a node refuses public
// names against DNS rebinding. With only one host in the log, the URL's own host merges nothing.
func settleHost(ctx context.Context, g *cli.Globals, o *load.Options) {
	if !o.KeepsHosts() || !strings.HasPrefix(o.URL, "http://") || !cli.IsThisMachine(o.URL) {
		return
	}
	host, several := o.List.Host()
	own, err := url.Parse(o.URL)
	if several || err != nil || !hasMirrorOn(ctx, g, cmp.Or(own.Port(), "80")) {
		return
	}
	if traceStatus(ctx, o, host) == http.StatusForbidden && traceStatus(ctx, o, own.Host) == http.StatusMethodNotAllowed {
		fmt.Fprintf(g.Stderr, "the mirror does not have %s in server_names, so the requests go to it as %s\n", host, own.Host)
		o.Header.Set("Host", own.Host)
	}
}

// hasMirrorOn reports whether the node has a mirror on a port. Any other server gets only the requests of the test.
func hasMirrorOn(ctx context.Context, g *cli.Globals, port string) (found bool) {
	_ = g.Ask(func(c *client.Client) error { // a node that does not answer has none
		status, err := c.Status(ctx)
		for _, m := range status.Mirrors {
			found = found || strings.HasSuffix(m.Listen, ":"+port)
		}
		return err
	})
	return found
}

// traceStatus returns the status of a TRACE, or 0. A mirror checks its Host, and then refuses
// the method, so neither the cache nor the origin sees the request.
func traceStatus(ctx context.Context, o *load.Options, host string) int {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodTrace, o.URL, nil)
	if err != nil {
		return 0
	}
	req.Host = host
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return 0 // the test itself reports a server that it cannot reach
	}
	_ = resp.Body.Close() // only the status matters
	return resp.StatusCode
}
