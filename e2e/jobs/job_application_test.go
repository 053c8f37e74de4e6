//go:build linux

package jobs_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
)

// An application is a site whose headers do not tell a cache what is public. Its node has the manual's
// command without a TTL for pages, and its versions are edits that alice makes in Chromium, through the cache.
//
// A read is named PERSON.PAGE. The visitor is new in each run, the regular keeps cookies, and alice and bob log in.
// Each has an address of their own, begins at /, and clicks from there on.
type application struct {
	name     string // in application.mjs
	start    func(*origin) http.Handler
	pages    map[string]string // the paths, by name
	sessions string            // a regular expression for the cookies that bypass nginx
	files    string            // one for the paths at which nginx ignores all cookies
	flags    []string          // of the node, besides the manual's
	purges   bool              // it sends PURGE after each change
	lasts    bool              // only a write through the cache ends the TTL of its pages
}

func (j job) purges() bool { return j.application != nil && j.application.purges }

// leafScopes are the least with which a write at the leaf shows. The token from `init` may always invalidate.
func (j job) leafScopes() string {
	if j.application != nil && j.application.lasts {
		return "read, invalidate"
	}
	return "read"
}

// smallSitePages are those of the sites that testdata/site has whole.
var smallSitePages = map[string]string{"home": "/", "edited": "/edited", "rare": "/rare", "deleted": "/deleted", "private": "/private", "office": "/office"}

// applicationJobs take turns at the three shapes.
func applicationJobs() []job {
	wiki := application{name: "mediawiki", start: startMediaWiki, sessions: "_session=|Token=|UserID=", files: `^/(load\.php|resources/|skins/)`,
		pages: map[string]string{"home": "/index.php/Home", "edited": "/index.php/Edited", "rare": "/index.php/Rare",
			"deleted": "/index.php/Deleted", "private": "/index.php/Private", "office": "/index.php/Office"}}
	// Its static files do not say how long they are fresh, nor does the redirect of /, so the node gets the times that nginx has.
	wiki.flags = []string{"--set", `registries.origin.rules=[{path: "/", status_ttl: {302: ` + ttl.String() + `}}, {path: "/resources/*", ttl: 1h}, {path: "/skins/*", ttl: 1h}]`}
	cdn := wiki
	cdn.purges = true
	forge := application{name: "gitea", start: startGiteaSite, sessions: "i_like_gitea=", files: "^/(assets|avatars)/",
		pages: map[string]string{"home": "/alice/site", "edited": "/alice/site/wiki/Edited", "rare": "/alice/site/issues/1",
			"deleted": "/alice/site/issues/2", "private": "/alice/private/issues/1", "office": "/alice/site/issues/3"}}
	// Gitea says nofollow of the README's link to the wiki, so the operator calls that public.
	forge.flags = []string{"--set", `registries.origin.rules=[{path: "/alice/site/wiki/*", content: file}]`}
	next := application{name: "nextjs", start: startNextJS, sessions: "session=", files: "^/_next/", lasts: true, pages: smallSitePages}
	return []job{wiki.job("site-mediawiki", "node"), cdn.job("site-mediawiki-cdn", "member"), forge.job("site-gitea", "leaf"), next.job("site-nextjs", "node")}
}

// applicationRounds are one for the logins, one for the writes, and one that the forecast can repeat.
const applicationRounds = 3

func (a application) job(name, shape string) job {
	if *matrix {
		shape = ""
	}
	return job{name: name, profile: "site", application: &a, onlyShape: shape, asPrinted: true, direct: true, heavy: true, rounds: applicationRounds,
		serve: a.serve, shows: showsApplication, nginx: a.nginx(), settings: siteSettings, flags: a.flags,
		clients: []client{chromium("application.mjs", a.name, a.reads)}}
}

// reads has the rare page only in one round before the outages.
func (a application) reads(round int) []string {
	reads := []string{"visitor.home", "visitor.edited", "regular.home", "regular.edited", "alice.home", "alice.edited", "bob.home", "bob.edited"}
	restricted := []string{"alice.private", "visitor.office", "regular.office"}
	switch {
	case round == 2:
		return append(append(reads, restricted...), "bob.rare")
	case round <= applicationRounds:
		return reads
	case round%roundsOfOutage == 0:
		return append(reads, "visitor.rare", "bob.rare")
	}
	return append(reads, restricted...)
}

// showsApplication demands that a user gets their own page. Only in an outage may it be the public one.
func showsApplication(text, read string, version int, at stage) bool {
	who, page, _ := strings.Cut(read, ".")
	if page != "edited" {
		version = 1
	}
	mayBePublic := who == "visitor" || who == "regular" || at.isOutage()
	return text == mark(who, page, version) || mayBePublic && text == mark(anybody, page, version)
}

// nginx keeps files for as long as they say. It has no PURGE, so the pages that it may store get the TTL of the jobs.
func (a application) nginx() nginxSetup {
	return nginxSetup{whole: nginxSiteBasics + `
	map $http_cookie $session { "~` + a.sessions + `" 1; default 0; }
	map $upstream_http_cache_control $personal { "~private|no-store|no-cache" 1; default 0; }
	server {
		listen LISTEN;
		proxy_read_timeout 10s; # applications are slow on a busy machine
		proxy_cache_key $host$request_uri;
		proxy_cache_valid 200 301 302 404 TTL; # / may redirect to the home page
		location ~ "` + a.files + `" { proxy_pass ORIGIN; proxy_cache_valid 200 1h; }
		location / { proxy_pass ORIGIN; proxy_ignore_headers Vary Cache-Control Expires; proxy_cache_bypass $session; proxy_no_cache $session $personal; }
	}`}
}

// prepare runs a script that fills an application.
func prepare(o *origin, script string, env ...string) {
	env = append(env, "HOME="+o.dir, "PATH="+os.Getenv("PATH"), "SITE="+siteHost, "PASSWORD="+password)
	if out := runScript(o.t.Context(), "sh -e "+siteFile(o, script), o.dir, env); !strings.HasSuffix(out, succeeded) {
		o.t.Fatalf("%s fails: %s", script, out)
	}
}

// startMediaWiki serves the static files itself, as the web server before PHP would.
func startMediaWiki(o *origin) http.Handler {
	root, address := testkit.Installed(o.t, "mediawiki"), testkit.Address(o.t)
	files := filepath.Join(root, "usr/share/mediawiki")
	env := []string{libraryPath(root), "ROOT=" + root, "PHPRC=" + root + "/php.ini", "MW_CONFIG_FILE=" + o.dir + "/LocalSettings.php"}
	prepare(o, "mediawiki.sh", append(env, fmt.Sprint("CDN=", o.job.purges()))...)
	p := testkit.NewProcess(o.t, filepath.Join(root, "usr/bin/php8.2"), "-S", address, "-t", files)
	p.Env = append(p.Env, env...)
	p.Start()
	p.AwaitOK("http://" + address + o.job.application.pages["home"])
	php, static := o.proxyTo(address), http.FileServer(http.Dir(files))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, ".php") {
			php.ServeHTTP(w, r)
		} else {
			static.ServeHTTP(w, r)
		}
	})
}

// startGiteaSite starts a Gitea of the trial's own, since its pages need the site's URL.
func startGiteaSite(o *origin) http.Handler {
	address := testkit.Address(o.t)
	program := startGitea(o.t, o.dir, address, siteHost)
	prepare(o, "gitea.sh", "PROGRAM="+program, "HOST="+address)
	return o.proxyTo(address)
}

func startNextJS(o *origin) http.Handler {
	root := testkit.Installed(o.t, "nextjs")
	p := testkit.NewProcess(o.t, root+"/node_modules/.bin/next", "start", root+"/site")
	p.Env = append(p.Env, "NEXT_TELEMETRY_DISABLED=1")
	return startSmallSite(o, p)
}

// startSmallSite starts a server that takes its address from the environment, as those for Node.js do.
func startSmallSite(o *origin, p *testkit.Process) http.Handler {
	address := testkit.Address(o.t)
	host, port, _ := net.SplitHostPort(address) // it comes from testkit.Address
	p.Env = append(p.Env, "HOST="+host, "PORT="+port)
	p.Start()
	p.AwaitOK("http://" + address + "/")
	return o.proxyTo(address)
}
