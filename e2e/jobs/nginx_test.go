//go:build linux

package jobs_test

import (
	"cmp"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nginx"
)

// An nginxSetup is what somebody who knows the upstream adds to nginxConfig. The directives may use the same words in capitals.
type nginxSetup struct {
	immutable    string // a regular expression for the paths whose files never change; "": there are none
	key          string // further variables of the cache key
	links        bool   // text has links to the origin or to the second host, which must lead to nginx
	http, server string // further directives in these blocks
	whole        string // directives in place of nginxConfig
}

// nginxConfig sets the TTL itself, whatever the origin's headers say. It follows a redirect, and
// stores the file under the first URL, because the signature in the second one changes.
const nginxConfig = `
	proxy_buffer_size 16k;
	proxy_buffers 8 16k;
	proxy_cache_key "$request_uri|CACHE_KEY";
	proxy_ignore_headers Cache-Control Expires Set-Cookie;
	proxy_hide_header Set-Cookie;
	proxy_cache_valid 200 404 TTL;
	proxy_set_header Authorization LOGIN;
	proxy_intercept_errors on;
	map $upstream_http_location $redirect { ~^/ ORIGIN$upstream_http_location; default $upstream_http_location; }
	HTTP_BLOCK
	server { listen ADMIN; return 200; }
	server {
		listen LISTEN;
		SERVER_BLOCK
		location ^~ /_files/ { proxy_pass FILES/; proxy_set_header Authorization ""; proxy_cache_valid 200 1y; }
		location ~ "IMMUTABLE" { proxy_pass ORIGIN; proxy_cache_valid 200 1y; error_page 302 307 = @file; }
		location @file { set $target $redirect; proxy_pass $target; proxy_set_header Authorization ""; proxy_cache_valid 200 1y; }
		location / { proxy_pass ORIGIN; LINKS }
	}`

// nginxLinks asks for text that is not compressed, because sub_filter reads no other.
const nginxLinks = `proxy_set_header Accept-Encoding ""; proxy_set_header Authorization LOGIN;
	sub_filter_types *; sub_filter_once off; sub_filter ORIGIN http://LISTEN; sub_filter FILES http://LISTEN/_files;`

// nginxWithoutTTL asks the origin each time. If that fails, it looks for its copy, before a server that is not there.
const nginxWithoutTTL = `proxy_cache_bypass 1; error_page 502 503 504 = @copy; }
	location @copy { proxy_pass http://NOWHERE; `

var nginxShape = shape{"nginx", func(r *trial) {
	j, listen, admin := r.job, testkit.Address(r.t), testkit.Address(r.t)
	links, login, key := "", "$http_authorization", j.nginx.key
	if j.nginx.links {
		links = nginxLinks
	}
	if j.asPrinted {
		links += strings.Replace(nginxWithoutTTL, "NOWHERE", testkit.Address(r.t), 1) + links
	}
	switch j.holder {
	case theNode:
		login = `"` + j.login + `"`
		r.open = j.profile != "api" // only those jobs have a stranger, and directives against one
	case eachClient:
		key += "|$http_authorization"
	}
	config := strings.NewReplacer("HTTP_BLOCK", j.nginx.http, "SERVER_BLOCK", j.nginx.server, "LINKS", links).Replace(cmp.Or(j.nginx.whole, nginxConfig))
	config = strings.NewReplacer("CACHE_KEY", key, "TTL", ttl.String(), "LISTEN", listen, "ADMIN", admin, "LOGIN", login, "IMMUTABLE", cmp.Or(j.nginx.immutable, "^$"),
		"ORIGIN", r.origin.url, "FILES", r.origin.files, "REALM", r.origin.expand(j.realm)).Replace(config)
	c := &nginxCache{nginx.New(r.t, r.t.TempDir(), config), r, listen, admin}
	c.restart(0)
	r.play(c)
}}

// nginxChallenge answers a client that has not logged in yet, which the origin cannot do in an outage.
const nginxChallenge = `if ($http_authorization = "") { return 401; }
	add_header WWW-Authenticate 'Basic realm="index"' always;`

type nginxCache struct {
	*nginx.Cache
	trial         *trial
	listen, admin string
}

func (c *nginxCache) address(stage) string      { return c.listen }
func (c *nginxCache) enter(stage)               {}
func (c *nginxCache) forecast() (float64, bool) { return 0, false }
func (c *nginxCache) memory() int               { return c.Counter("status", "VmHWM") }

func (c *nginxCache) restart(ahead time.Duration) {
	c.Kill()
	if ahead = jump(ahead); ahead > 0 {
		c.SetClock(ahead)
	}
	c.Start()
	checkClock(c.trial.t, c.AwaitOK("http://"+c.admin), ahead)
}
