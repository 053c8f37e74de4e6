//go:build linux

package jobs_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A read of a site is named WHO.LANGUAGE.PAGE, and is a whole page in Chromium with its styles, scripts
// and fonts. WHO is a user who logs in, or anybody. testdata/site has the browser's script and the applications.

// siteHost is on the loopback for Chromium, which therefore sends the headers that it sends with TLS.
const siteHost = "shop.localhost"

const siteSettings = "  preserve_host: true\n  rules: [{path: \"*\"}]\n"

func siteJobs() []job {
	wordpress := job{name: "site-wordpress", profile: "site", serve: serveWordPress, direct: true, heavy: true,
		clients: []client{browser("wordpress", "visit", func(round int) []string { // each round brings new languages
			languages := []string{"de", "fr", "es", "it", "nl", "pl", "pt"}
			return views(languages[round%7], languages[(round+1)%7], languages[(round+2)%7])
		})},
		shows:    showsPage(func(page, _ string) string { return page }),
		nginx:    nginxForSites("wordpress_logged_in_|wordpress_sec_|comment_author_|wp-postpass_", ""),
		varnish:  varnishForSites("wordpress_logged_in_|wordpress_sec_|comment_author_|wp-postpass_"),
		settings: siteSettings, edits: editWordPress}
	withoutTTL := wordpress.variant("site-wordpress-without-ttl", func(j *job) { j.asPrinted, j.varnish, j.edits = true, "", nil })
	return []job{wordpress, withoutTTL, wordpress.variant("site-django", func(j *job) {
		j.serve, j.saysTTL = serveShop, true
		j.clients = []client{browser("django", "visit", always(views("de", "fr", "es")...))}
		j.shows = showsPage(func(page, language string) string { return page + "@" + language })
		j.nginx, j.varnish = nginxForSites("sessionid", "$http_accept_language"), varnishForSites("sessionid")
		j.edits = func(r *trial, p program) { r.edit(p, "django", func(*node) {}) }
	})}
}

func browser(application, scene string, reads func(int) []string) client {
	return chromium("browser.mjs", application+" "+scene, reads)
}

// chromium gives Chromium a low priority, and takes from it root's right to raise that. Its many threads would starve
// the application, which a cache would then rightly take for silent.
func chromium(file, args string, reads func(int) []string) client {
	script := fmt.Sprintf(`EXPIRY=%d exec nice -n 5 setpriv --bounding-set=-sys_nice node "$TESTDATA/site/%s" %s %s`,
		expiry.Milliseconds(), file, siteHost, args)
	return client{program: "playwright/node_modules", script: script, reads: reads}
}

// views returns the reads of visitors with these languages, and those of two users. All click their way from the home page.
func views(languages ...string) (reads []string) {
	for _, page := range []string{"home", "post-1", "post-2"} {
		for _, language := range languages {
			reads = append(reads, anybody+"."+language+"."+page)
		}
		if page != "post-2" {
			reads = append(reads, "alice."+languages[0]+"."+page, "bob."+languages[0]+"."+page)
		}
	}
	return reads
}

// showsPage demands that a user gets their own page. Only in an outage may it be the public one.
func showsPage(name func(page, language string) string) func(text, read string, version int, at stage) bool {
	return func(text, read string, version int, at stage) bool {
		parts := strings.Split(read, ".")
		isFor := func(who string) bool { return strings.Contains(text, mark(who, name(parts[2], parts[1]), version)) }
		return isFor(parts[0]) || at.isOutage() && isFor(anybody)
	}
}

// staticFiles are those for which the peers ignore all cookies.
const staticFiles = `\.(css|js|woff2|ttf|svg|png|ico)`

const nginxSiteBasics = `
	proxy_buffer_size 16k;
	proxy_buffers 8 16k;
	proxy_cache_valid 200 301 404 TTL;
	proxy_set_header Host $http_host;
	proxy_set_header X-Forwarded-Proto $scheme;
	proxy_set_header X-Forwarded-For $remote_addr;
	server { listen ADMIN; return 200; }`

// nginxForSites has the usual rule: a request with a cookie of a session neither gets a copy nor leaves one.
// It keys on what the pages vary by, because Vary: Cookie would give each visitor a copy.
func nginxForSites(sessions, key string) nginxSetup {
	return nginxSetup{whole: nginxSiteBasics + `
	map $http_cookie $session { "~` + sessions + `" 1; default 0; }
	server {
		listen LISTEN;
		proxy_read_timeout 10s; # PHP is slow on a busy machine
		location ~ ` + staticFiles + `$ { FOR_LISTS proxy_cache_key $host$request_uri; }
		location / { FOR_LISTS proxy_cache_key "$host$request_uri|` + key + `"; proxy_cache_bypass $session; proxy_no_cache $session; }
	}`}
}

// varnishForSites has the usual rule too. The built-in rules pass a request that still has a cookie.
func varnishForSites(sessions string) string {
	return `sub vcl_recv {
	if (req.method == "GET" && (req.url ~ "` + staticFiles + `(\?|$)" || req.http.Cookie !~ "` + sessions + `")) { unset req.http.Cookie; }
}`
}

// edit starts a node with TLS and a TTL that never ends. The browser's script then fails unless each change shows at once.
func (r *trial) edit(p program, application string, connect func(*node)) {
	pair := testkit.NewAuthority(r.t, "site").Issue(r.t, "node")
	r.job.saysTTL = true
	r.job.flags = []string{"--ttl", "1h", "--set", "registries.origin.listen_tls.cert=" + pair.CertFile, "--set", "registries.origin.listen_tls.key=" + pair.KeyFile}
	s := newSite(r, p, 1).start()
	connect(s.nodes[0])
	r.origin.publish()
	r.score.fill = r.read(s, working, []client{browser(application, "edit", always(anybody+".de.post-1", "alice.de.post-1"))})
	if r.score.fill.answered < r.score.fill.reads { // the script does not tell a failure from an outdated page
		r.score.wrong = append(r.score.wrong, "an edit fails, or does not show at once")
	}
	r.score.upgraded, r.score.memory = true, s.memory()
}

var phpOfTheManual = regexp.MustCompile("(?s)```php\n(.*?)```")

// editWordPress installs the manual's plugin.
func editWordPress(r *trial, p program) {
	page, err := os.ReadFile(testkit.InRepository(r.t, "docs/connect/sites.md"))
	must(r.t, err)
	r.edit(p, "wordpress", func(n *node) {
		plugin := strings.Replace(string(phpOfTheManual.FindSubmatch(page)[1]), "127.0.0.1:7401", n.Admin, 1)
		testkit.WriteFile(r.t, filepath.Join(r.origin.dir, "edgecache.php"), plugin)
	})
}

func siteFile(o *origin, name string) string {
	file, err := filepath.Abs(filepath.Join("testdata/site", name))
	must(o.t, err)
	return file
}

// serveWordPress starts MariaDB and PHP. It serves the static files itself, as the web server before PHP would.
func serveWordPress(o *origin) http.Handler {
	root, database, address := testkit.Installed(o.t, "wordpress"), testkit.Address(o.t), testkit.Address(o.t)
	files := filepath.Join(root, "usr/share/wordpress")
	start := func(program string, args ...string) *testkit.Process {
		p := testkit.NewProcess(o.t, filepath.Join(root, program), args...)
		p.Env = append(p.Env, libraryPath(root), "WORDPRESS_CONFIG="+siteFile(o, "wp-config.php"), "DATABASE="+database, "PLUGINS="+o.dir, "SITE="+siteHost)
		p.Start()
		return p
	}
	must(o.t, os.Symlink(siteFile(o, "wp-plugin.php"), filepath.Join(o.dir, "trial.php")))
	extensions, _ := filepath.Glob(root + "/usr/lib/php/2*") // an error would be one of the pattern
	withProcessor(working, func() {
		_, port, _ := net.SplitHostPort(database) // it comes from testkit.Address
		db := start("usr/sbin/mariadbd", "--no-defaults", "--user=root", "--basedir="+root+"/usr", "--datadir="+o.t.TempDir(), "--socket=db.sock",
			"--bind-address=127.0.0.1", "--port="+port, "--skip-grant-tables", "--skip-innodb", "--default-storage-engine=MyISAM")
		db.Await("MariaDB", func() error {
			c, err := net.Dial("tcp", database)
			if err != nil {
				return err
			}
			defer c.Close()
			_, err = c.Read(make([]byte, 1)) // its greeting
			return err
		})
		start("usr/bin/php8.2", "-n", "-d", "extension_dir="+extensions[0], "-d", "extension=mysqlnd", "-d", "extension=mysqli", "-d", "extension=ctype",
			"-d", "zend_extension=opcache", "-d", "display_errors=0", "-d", "log_errors=1", "-S", address, "-t", files, siteFile(o, "wp-router.php")).
			AwaitOK("http://" + address + "/ready")
		res, err := plainClient.Get("http://" + address + "/install")
		must(o.t, err)
		defer res.Body.Close()
		if said, _ := io.ReadAll(res.Body); string(said) != "installed" {
			o.t.Fatalf("WordPress is not installed: %s", said)
		}
	})
	php, static := withVersion(o, address), http.FileServer(http.Dir(files))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if kind := path.Ext(r.URL.Path); kind == "" || kind == ".php" {
			php.ServeHTTP(w, r)
		} else {
			static.ServeHTTP(w, r)
		}
	})
}

func serveShop(o *origin) http.Handler {
	address := testkit.Address(o.t)
	withProcessor(working, func() {
		p := testkit.Start(o.t, testkit.Installed(o.t, "api-clients", "bin", "python"), siteFile(o, "shop.py"), address, siteHost, fmt.Sprint(ttl.Seconds()))
		p.AwaitOK("http://" + address + "/ready")
	})
	return withVersion(o, address)
}

// withVersion passes requests to an application, which learns the version from a header.
func withVersion(o *origin, address string) http.Handler {
	proxy := o.proxyTo(address)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, probePath) { // the application might redirect
			http.NotFound(w, r)
			return
		}
		r.Header.Set("Trial-Version", fmt.Sprint(o.version.Load()))
		proxy.ServeHTTP(w, r)
	})
}
