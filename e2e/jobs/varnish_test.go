//go:build linux

package jobs_test

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// varnishConfig prepares Varnish for outages: it serves a copy for a day after its TTL, and a failure does not replace that.
const varnishConfig = `vcl 4.1;
backend origin { .host = "%s"; .port = "%s"; .connect_timeout = 5s; .first_byte_timeout = 10s; }
sub vcl_recv { if (req.url == "/ready") { return (synth(200)); } }
sub vcl_backend_response {
	if (beresp.status >= 500 && bereq.is_bgfetch) { return (abandon); }
	set beresp.grace = 24h;
}
sub vcl_backend_error { if (bereq.is_bgfetch) { return (abandon); } }
%s
`

var varnishShape = shape{"varnish", func(r *trial) {
	root, listen := testkit.Installed(r.t, "varnish"), testkit.Address(r.t)
	c := &varnishCache{testkit.NewProcess(r.t, root+"/usr/sbin/varnishd"), listen}
	host, port, _ := net.SplitHostPort(strings.TrimPrefix(r.origin.url, "http://")) // it comes from testkit.Address
	config := filepath.Join(c.Dir, "site.vcl")
	testkit.WriteFile(r.t, config, fmt.Sprintf(varnishConfig, host, port, r.job.varnish))
	c.Args = []string{"-F", "-j", "none", "-n", c.Dir + "/work", "-a", listen, "-T", "none", "-f", config, "-t", fmt.Sprint(ttl.Seconds())}
	c.Env = append(c.Env, libraryPath(root))
	r.t.Cleanup(c.stop)
	c.restart(0)
	r.play(c)
}}

type varnishCache struct {
	*testkit.Process
	listen string
}

func (c *varnishCache) address(stage) string      { return c.listen }
func (c *varnishCache) enter(stage)               {}
func (c *varnishCache) forecast() (float64, bool) { return 0, false }
func (c *varnishCache) memory() int               { return 0 } // a child has the copies

// restart needs no clock, because Varnish keeps its copies only in memory.
func (c *varnishCache) restart(time.Duration) {
	c.stop()
	c.Start()
	c.AwaitOK("http://" + c.listen + "/ready")
}

// stop lets Varnish end its child, which would otherwise keep the port for a while.
func (c *varnishCache) stop() {
	if c.Running() {
		c.Signal(syscall.SIGTERM)
		for began := time.Now(); c.Running() && time.Since(began) < testkit.Patience; {
			<-time.After(50 * time.Millisecond)
		}
	}
	c.Kill()
}
