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

// nginxConfig keeps a response whatever its Cache-Control says, and learns its lifetime from nginxLifetimes. It follows
// a redirect, and stores the file under the first URL, because the signature in the second one changes.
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
		location ~ "IMMUTABLE" { FOR_FILES proxy_cache_valid 200 1y; error_page 302 307 = @file; }
		location @file { set $target $redirect; proxy_pass $target; proxy_set_header Authorization ""; proxy_cache_valid 200 1y; }
		location / { FOR_LISTS LINKS }
	}`

// nginxLinks asks for text that is not compressed, because sub_filter reads no other.
const nginxLinks = `proxy_set_header Accept-Encoding ""; proxy_set_header Authorization LOGIN;
	sub_filter_types *; sub_filter_once off; sub_filter ORIGIN http://LISTEN; sub_filter FILES http://LISTEN/_files;`

// nginxLifetimes is a second server, which turns the origin's lifetime into X-Accel-Expires. nginx itself would store nothing
// that is private or has no lifetime. With a time in the past, it stores the response for errors, and revalidates it at each read.
const nginxLifetimes = `
	map "$status $upstream_http_cache_control" $file_lifetime {
		~^(?!200|304|404) "";
		~no-cache|max-age=0 @1;
		~s-maxage=(\d+) $1;
		~max-age=(\d+) $1;
		default "";
	}
	map "$status $file_lifetime" $list_lifetime { "~^(200|304|404) $" @1; default $file_lifetime; }
	server {
		listen LIFETIMES;
		proxy_cache off;
		proxy_intercept_errors off;
		proxy_read_timeout 1m;
		location ~ "IMMUTABLE" { proxy_pass ORIGIN; add_header X-Accel-Expires $file_lifetime always; }
		location / { proxy_pass ORIGIN; add_header X-Accel-Expires $list_lifetime always; }
	}`

const (
	// nginxWithTTL leaves the time to proxy_cache_valid.
	nginxWithTTL = `proxy_pass ORIGIN;`
	// nginxObeying serves no expired copy while another request revalidates it.
	nginxObeying = `proxy_pass http://LIFETIMES; proxy_cache_use_stale error timeout invalid_header http_429 http_500 http_502 http_503 http_504;`
)

var nginxShape = shape{"nginx", func(r *trial) {
	j, listen, admin := r.job, testkit.Address(r.t), testkit.Address(r.t)
	links, login, key := "", "$http_authorization", j.nginx.key
	if j.nginx.links {
		links = nginxLinks
	}
	forFiles, forLists := nginxObeying, nginxWithTTL
	if j.profile == "images" || j.profile == "git" { // the URLs of their files have a digest
		forFiles = nginxWithTTL
	}
	if j.asPrinted {
		forLists = nginxObeying
	}
	switch j.holder {
	case theNode:
		login = `"` + j.login + `"`
		r.open = j.profile != "api" // only those jobs have a stranger, and directives against one
	case eachClient:
		key += "|$http_authorization"
	}
	config := strings.NewReplacer("HTTP_BLOCK", j.nginx.http, "SERVER_BLOCK", j.nginx.server, "LINKS", links, "FOR_FILES", forFiles, "FOR_LISTS", forLists).
		Replace(cmp.Or(j.nginx.whole, nginxConfig) + nginxLifetimes)
	config = strings.NewReplacer("CACHE_KEY", key, "TTL", ttl.String(), "LISTEN", listen, "ADMIN", admin, "LOGIN", login, "IMMUTABLE", cmp.Or(j.nginx.immutable, "^$"),
		"LIFETIMES", testkit.Address(r.t), "ORIGIN", r.origin.url, "FILES", r.origin.files, "REALM", r.origin.expand(j.realm)).Replace(config)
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
