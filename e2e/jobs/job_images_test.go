//go:build linux

package jobs_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"regexp"
	"runtime"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

const (
	skopeoScript = `touch registries.conf
$PROGRAM --insecure-policy --registries-conf registries.conf copy -q --src-tls-verify=false ${PASSWORD:+--src-creds any:$PASSWORD} docker://$HOST/team/demo:latest dir:out
tar xzf out/$(ls -S out | head -1) -C got`

	// An engine gets its own /run, so it starts empty, and meets no socket of the machine's engine. It ends with the script.
	engineScript = `PATH=$ROOT/usr/sbin:$ROOT/usr/bin:$PATH setpriv --pdeathsig KILL unshare --mount --pid --mount-proc --fork --kill-child sh -ec '
mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /opt
await() { until [ -S $1 ]; do kill -0 $!; sleep 0.05; done; }
printf "version = 2\ndisabled_plugins = [\"io.containerd.grpc.v1.cri\"]\n" >config.toml
containerd --config config.toml --root /run/data --state /run/state --address /run/socket --log-level error &
await /run/socket
`
	containerdScript = engineScript + `mkdir -p hosts/$ORIGIN; echo "[host.\"$URL\"]" >hosts/$ORIGIN/hosts.toml
ctr --address /run/socket images pull --snapshotter native ${PASSWORD:+--user any:$PASSWORD} --hosts-dir hosts $ORIGIN/team/demo:latest >/dev/null
cp /run/data/*.native/snapshots/*/payload got'`
	dockerScript = engineScript + `echo "{\"deprecated-key-path\": \"/run/key.json\"}" >daemon.json
dockerd --config-file daemon.json --containerd /run/socket --data-root /run/images --exec-root /run/exec --pidfile /run/pid --host unix:///run/engine --log-level fatal \
	--storage-driver vfs --bridge none --iptables=false --ip-forward=false --exec-opt native.cgroupdriver=cgroupfs --max-download-attempts 1 &
await /run/engine
[ -z "$PASSWORD" ] || echo $PASSWORD | docker --host unix:///run/engine login --username any --password-stdin $HOST
docker --host unix:///run/engine pull $HOST/team/demo:latest
cp /run/images/vfs/dir/*/payload got'`
)

const nginxForImages = `proxy_cache_key "$uri|CACHE_KEY"; location = /v2/ { add_header Docker-Distribution-Api-Version registry/2.0; return 200 "{}"; }`

// nginxForRealms sends clients for their tokens to nginx itself, which keeps the realm's answers. So
// all clients share the token and the copies, and none needs the realm in an outage.
const nginxForRealms = `set $anonymous "$http_authorization$uri";
	if ($anonymous ~ "^/v2/") { return 401; }
	add_header WWW-Authenticate 'Bearer realm="http://LISTEN/token",service="registry"' always;
	proxy_set_header Authorization $http_authorization;
	location = /token { proxy_pass REALM; proxy_set_header Authorization LOGIN; proxy_cache_key $arg_scope; proxy_cache_valid 200 4m; }`

// imageJobs has one client fill the cache, and all three pull in the outages. Each pair of them occurs.
func imageJobs() []job {
	skopeo := client{program: "skopeo/usr/bin/skopeo", script: skopeoScript}
	containerd := client{program: "docker/usr/bin/ctr", script: containerdScript}
	docker := client{program: "docker/usr/bin/docker", script: dockerScript}
	of := func(name string, r registry, first client, late ...client) job {
		j := job{name: "images-" + name, profile: "images", clients: []client{first}, late: late, serve: r.serve, publish: r.publish, realm: r.realm, quota: r.countsPulls,
			nginx: nginxSetup{immutable: "/sha256:", server: nginxForImages}}
		if r.realm != "" {
			j.nginx.server += nginxForRealms
		}
		return j
	}
	debian := of("debian", registry{}, containerd, skopeo, docker)
	debian.serve, debian.publish, debian.size, debian.stored = serveDistribution, push, large, since05
	hub := of("hub", dockerHub, docker, skopeo, containerd)
	hub.size, hub.stored = large, since05
	harborJob := of("harbor", harbor, docker, skopeo, containerd)
	harborJob.quick = true
	private := of("ecr-node-login", ecr, skopeo)
	private.holder, private.login, private.stored = theNode, basicLogin, since05
	gateway := of("gateway", dockerHub, docker, containerd)
	gateway.serve, gateway.quota = behindGateway, false
	gateway.nginx.server += nginxForGateways
	return []job{debian, hub, harborJob,
		of("quay", quay, skopeo, containerd, docker),
		of("artifact-registry", artifactRegistry, containerd, skopeo, docker),
		of("ecr", publicECR, skopeo, containerd, docker),
		hub.variant("images-hub-node-login", func(j *job) {
			j.size, j.holder, j.login, j.clients, j.late = small, theNode, basicLogin, []client{containerd}, []client{skopeo, docker}
		}),
		private, gateway,
		private.variant("images-ecr-own-login", func(j *job) {
			j.holder = eachClient
			j.nginx.server += nginxChallenge
		}),
		harborJob.variant("images-harbor-own-login", func(j *job) {
			j.holder, j.login, j.clients, j.late = eachClient, basicLogin, []client{skopeo}, nil
		}),
		hub.variant("images-shared-ns", func(j *job) { j.size, j.route, j.clients, j.late = small, byOrigin, []client{containerd}, nil }),
		hub.variant("images-shared-host", func(j *job) { j.size, j.route, j.late = small, byHost, nil }),
	}
}

// nginxForGateways follows the gateway's redirect with the client's token, and then that of a blob.
const nginxForGateways = `recursive_error_pages on;
	location ~ /sha256: { proxy_pass ORIGIN; proxy_cache_valid 200 1y; error_page 307 = @digest; }
	location ~ /manifests/ { proxy_pass ORIGIN; error_page 307 = @tag; }
	location @digest { set $behind $upstream_http_location; proxy_pass $behind; proxy_cache_valid 200 1y; error_page 307 = @file; }
	location @tag { set $behind $upstream_http_location; proxy_pass $behind; }`

// behindGateway redirects each request to a registry on a third host, as Scarf's gateway does for Docker and containerd.
func behindGateway(o *origin) http.Handler {
	registry, own := dockerHub.serve(o), strings.TrimPrefix(o.url, "http://")
	third := testkit.NewServer(o.t, o.front(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Host = own // the files are stored under this name
		registry.ServeHTTP(w, r)
	})))
	link := relay.Start(o.t, testkit.Address(o.t), third.Listener.Addr().String())
	o.links = append(o.links, link)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if o.isSecondHost(r) {
			registry.ServeHTTP(w, r)
		} else {
			http.Redirect(w, r, "http://"+link.Address+r.RequestURI, http.StatusTemporaryRedirect)
		}
	})
}

// A registry is a mock with the habits of a public one.
type registry struct {
	realm        string // "": it takes the job's login itself
	needsScope   bool   // the realm gives an anonymous client no token without a scope
	cookie       bool   // each response sets a session's cookie
	blobs        string // where a blob is redirected to, under a new signature each time; "": nowhere
	digestInHead bool   // only a response to HEAD names a manifest's digest
	countsPulls  bool   // a GET of a manifest costs quota, and a HEAD none
}

const onSecondHost, onOwnHost = "the second host", "a path of its own"

var (
	// Docker's manual, "Docker Hub pull usage and limits", has the realm on another host, and the quota.
	dockerHub = registry{realm: "https://files.example/token", blobs: onSecondHost, countsPulls: true}
	// Quay's realm is generate_registry_jwt in endpoints/v2/v2auth.py of quay/quay.
	quay = registry{realm: "https://index.example/v2/auth", needsScope: true, blobs: onSecondHost}
	// Harbor's realm is in src/core/service/token/creator.go of goharbor/harbor. A report in
	// container-registry/harbor-next shows the cookie sid that its core sets.
	harbor = registry{realm: "https://index.example/service/token", needsScope: true, cookie: true}
	// A report in sonatype/nexus-public shows the relative redirects of Google's Artifact Registry.
	artifactRegistry = registry{realm: "https://index.example/v2/token", blobs: onOwnHost}
	// A report in aws/containers-roadmap shows the missing digest. A private ECR has no realm.
	publicECR = registry{realm: "https://index.example/token/", blobs: onSecondHost, digestInHead: true}
	ecr       = registry{blobs: onSecondHost, digestInHead: true}
)

var repositoryPath = regexp.MustCompile(`^/v2/(.+)/(manifests|blobs)/`)

func (g registry) serve(o *origin) http.Handler {
	var scopes, downloads sync.Map // by token, and by signed path
	realm := o.expand(g.realm)
	refuse := func(w http.ResponseWriter, status int, code string) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"errors": [{"code": %q, "message": %q}]}`, code, http.StatusText(status))
	}
	issue := func(w http.ResponseWriter, r *http.Request) {
		scope, login := r.FormValue("scope"), r.Header.Get("Authorization")
		if login != o.job.login || login+scope == "" && g.needsScope {
			refuse(w, http.StatusUnauthorized, "UNAUTHORIZED")
			return
		}
		token := rand.Text()
		scopes.Store("Bearer "+token, scope)
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"token": %q, "expires_in": 300}`, token)
	}
	// challenge returns "" for a request that may go on. Only /v2/ has no repository.
	challenge := func(login string, repository []string) string {
		scope, issued := scopes.Load(login)
		switch {
		case realm == "" && login != o.job.login:
			return `Basic realm="registry"`
		case realm == "" || issued && (repository == nil || strings.Contains(scope.(string), ":"+repository[1]+":pull")):
			return ""
		case repository == nil:
			return fmt.Sprintf(`Bearer realm=%q,service="registry"`, realm)
		}
		return fmt.Sprintf(`Bearer realm=%q,service="registry",scope="repository:%s:pull"`, realm, repository[1])
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h, found := w.Header(), repositoryPath.FindStringSubmatch(r.URL.Path)
		if g.cookie {
			h.Set("Set-Cookie", "sid="+rand.Text()+"; Path=/; HttpOnly")
		}
		h.Set("Docker-Distribution-Api-Version", "registry/2.0")
		download, isDownload := downloads.Load(r.URL.Path)
		switch demand := challenge(r.Header.Get("Authorization"), found); {
		case "http://"+r.Host+r.URL.Path == realm:
			issue(w, r)
		case isDownload:
			r.URL.Path = download.(string)
			o.serveFiles(w, r)
		case o.isSecondHost(r):
			o.serveFiles(w, r)
		case demand != "":
			h.Set("WWW-Authenticate", demand)
			refuse(w, http.StatusUnauthorized, "UNAUTHORIZED")
		case found == nil:
			o.serveFiles(w, r)
		case found[2] == "blobs" && g.blobs == onOwnHost:
			path := "/artifacts-downloads/namespaces/team/repositories/demo/downloads/" + strings.Repeat(rand.Text(), 40)
			downloads.Store(path, r.URL.Path)
			http.Redirect(w, r, path, http.StatusFound)
		case found[2] == "manifests" && r.Method == http.MethodGet && o.is(spent):
			h.Set("Ratelimit-Limit", "100;w=21600")
			h.Set("Ratelimit-Remaining", "0;w=21600")
			refuse(w, http.StatusTooManyRequests, "TOOMANYREQUESTS")
		default:
			if b, ok := o.bodies.Load(o.url + r.URL.Path); ok && (r.Method == http.MethodHead || !g.digestInHead) {
				h.Set("Docker-Content-Digest", "sha256:"+b.(body).etag)
			}
			o.serveFiles(w, r)
		}
	})
}

func (g registry) publish(o *origin, e edition) {
	o.put(o.url+"/v2/", "", "{}")
	for _, p := range imageParts(e) {
		path := "/v2/team/demo/" + p.path
		if p.mediaType == "" && g.blobs == onSecondHost {
			o.putSigned(path, "/"+digest(p.text), p.text)
			continue
		}
		o.put(o.url+path, "", p.text)
		if p.mediaType != "" {
			o.headers.Store(path, http.Header{"Content-Type": {p.mediaType}})
		}
	}
}

// An imagePart is a manifest, or without a type a blob.
type imagePart struct{ path, mediaType, text string }

// imageParts returns an index of platforms, as most public images have, after all that it refers to.
func imageParts(e edition) (parts []imagePart) {
	const types = "application/vnd.oci.image."
	add := func(folder, kind, text string) (descriptor string) {
		part := imagePart{path: folder + "/sha256:" + digest(text), text: text}
		if folder == "manifests" {
			part.mediaType = types + kind
		}
		parts = append(parts, part)
		return fmt.Sprintf(`"mediaType": %q, "size": %d, "digest": "sha256:%s"`, types+kind, len(text), digest(text))
	}
	manifest := func(kind, fields string) string {
		return add("manifests", kind, fmt.Sprintf(`{"schemaVersion": 2, "mediaType": %q, %s}`, types+kind, fields))
	}
	layer, platform := tarred(payloadFile, e.payload), fmt.Sprintf(`"architecture": %q, "os": "linux"`, runtime.GOARCH)
	config := add("blobs", "config.v1+json", fmt.Sprintf(`{%s, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}`, platform, digest(layer)))
	one := manifest("manifest.v1+json", fmt.Sprintf(`"config": {%s}, "layers": [{%s}]`, config, add("blobs", "layer.v1.tar+gzip", packed(layer))))
	manifest("index.v1+json", fmt.Sprintf(`"manifests": [{%s, "platform": {%s}}]`, one, platform))
	tag := parts[len(parts)-1]
	tag.path = "manifests/latest"
	return append(parts, tag)
}

// serveDistribution starts Debian's registry.
func serveDistribution(o *origin) http.Handler {
	address := testkit.Address(o.t)
	config := testkit.Files(o.t, "config.yml", fmt.Sprintf("version: 0.1\nlog: {level: error, accesslog: {disabled: true}}\nstorage: {filesystem: {rootdirectory: %q}}\nhttp: {addr: %q}\n", o.dir, address))
	testkit.Start(o.t, testkit.Installed(o.t, "docker-registry", "usr", "bin", "docker-registry"), "serve", config).AwaitOK("http://" + address + "/v2/")
	return o.proxyTo(address)
}

func push(o *origin, e edition) {
	send := func(method, url, mediaType, text string) (location string) {
		req, err := http.NewRequest(method, url, strings.NewReader(text))
		must(o.t, err)
		req.Header.Set("Content-Type", mediaType)
		res, err := plainClient.Do(req)
		must(o.t, err)
		defer res.Body.Close()
		if res.StatusCode/100 != 2 {
			o.t.Fatalf("%s %s: %s", method, url, res.Status)
		}
		return res.Header.Get("Location")
	}
	repository := o.backend + "/v2/team/demo/"
	for _, p := range imageParts(e) {
		if p.mediaType != "" {
			send(http.MethodPut, repository+p.path, p.mediaType, p.text)
		} else {
			send(http.MethodPut, send(http.MethodPost, repository+"blobs/uploads/", "", "")+"&digest=sha256:"+digest(p.text), "application/octet-stream", p.text)
		}
	}
}
