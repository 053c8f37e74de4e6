package clients_test

import (
	"archive/tar"
	"archive/zip"
	"cmp"
	"compress/gzip"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/cgi"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// An index is an origin with a second host. Both say nothing about caching, unless headers does.
type index struct {
	t              *testing.T
	url, files     string
	login          string       // the Authorization that the origin demands; "": none
	realmLogin     string       // the same for the token realm on the second host
	cookie         string       // of a CDN
	program        http.Handler // answers in place of the bodies
	bodies, signed sync.Map     // by whole URL; signed has the URLs that redirect to the second host
	headers        sync.Map     // further ones of the origin, by path; Location makes a redirect
	silent         atomic.Bool  // both hosts take requests, and never answer
	signatures     atomic.Int64
	stop           func()
}

const realmsToken = "Bearer of-the-realm"

// start gives the index its URLs.
func (x *index) start(t *testing.T) {
	origin, files := testkit.NewServer(t, x.unlessSilent(x.serveOrigin)), testkit.NewServer(t, x.unlessSilent(x.serveFiles))
	x.t, x.url, x.files, x.stop = t, origin.URL, files.URL, func() { origin.Close(); files.Close() }
}

func (x *index) unlessSilent(serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if x.silent.Load() {
			<-r.Context().Done()
			panic(http.ErrAbortHandler)
		}
		serve(w, r)
	}
}

func (x *index) serveOrigin(w http.ResponseWriter, r *http.Request) {
	if h, ok := x.headers.Load(r.URL.Path); ok {
		maps.Copy(w.Header(), h.(http.Header).Clone())
	}
	if x.cookie != "" {
		w.Header().Set("Set-Cookie", x.cookie)
	}
	switch _, signed := x.signed.Load(x.url + r.URL.Path); {
	case x.login != "" && r.Header.Get("Authorization") != x.login:
		challenge := `Basic realm="index"`
		if x.login == realmsToken {
			challenge = `Bearer realm="` + x.files + `/token",service="index"`
		}
		w.Header().Set("WWW-Authenticate", challenge)
		w.WriteHeader(http.StatusUnauthorized)
	case x.program != nil:
		x.program.ServeHTTP(w, r)
	case w.Header().Get("Location") != "":
		w.WriteHeader(http.StatusTemporaryRedirect)
	case signed:
		http.Redirect(w, r, fmt.Sprintf("%s%s?signature=%d", x.files, r.URL.Path, x.signatures.Add(1)), http.StatusTemporaryRedirect)
	default:
		x.serve(w, r, x.url)
	}
}

func (x *index) serveFiles(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/token" && r.Header.Get("Authorization") != x.realmLogin {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	if r.URL.Path != "/token" && r.Header.Get("Authorization") != "" {
		x.t.Errorf("the second host has got a credential for %s", r.URL)
	}
	if r.URL.Query().Has("signature") {
		w.Header().Set("Cache-Control", "private, max-age=0")
	}
	x.serve(w, r, x.files)
}

type body struct{ mediaType, text, etag string }

func (x *index) serve(w http.ResponseWriter, r *http.Request, host string) {
	found, ok := x.bodies.Load(host + r.URL.Path)
	if !ok {
		http.NotFound(w, r)
		return
	}
	b := found.(body)
	w.Header().Set("Content-Type", cmp.Or(b.mediaType, w.Header().Get("Content-Type"), "application/octet-stream"))
	if b.mediaType != "" && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		b.text, b.etag = packed(b.text), b.etag+"-gzip"
		w.Header().Set("Content-Encoding", "gzip")
		w.Header().Add("Vary", "Accept-Encoding")
	}
	w.Header().Set("Etag", `"`+b.etag+`"`)
	http.ServeContent(w, r, "", time.Time{}, strings.NewReader(b.text))
}

// put serves a body. One with a type is packed for the clients that take gzip.
func (x *index) put(url, mediaType, text string) {
	x.bodies.Store(url, body{mediaType, text, digest(text)})
}

// putSigned serves a file on the second host, to which the origin redirects.
func (x *index) putSigned(path, text string) {
	x.signed.Store(x.url+path, true)
	x.put(x.files+path, "", text)
}

func digest(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

// The writers below write to memory, which does not fail.

func packed(text string) string {
	var b strings.Builder
	w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return b.String()
}

// zipped returns an archive of names and contents.
func zipped(pairs ...string) string {
	var b strings.Builder
	archive := zip.NewWriter(&b)
	for i := 0; i < len(pairs); i += 2 {
		w, _ := archive.Create(pairs[i])
		_, _ = io.WriteString(w, pairs[i+1])
	}
	_ = archive.Close()
	return b.String()
}

// tarball returns a packed archive of names and contents.
func tarball(pairs ...string) string { return packed(tarred(pairs...)) }

func tarred(pairs ...string) string {
	var b strings.Builder
	archive := tar.NewWriter(&b)
	for i := 0; i < len(pairs); i += 2 {
		_ = archive.WriteHeader(&tar.Header{Name: pairs[i], Mode: 0o644, Size: int64(len(pairs[i+1])), ModTime: time.Unix(1e9, 0)})
		_, _ = io.WriteString(archive, pairs[i+1])
	}
	_ = archive.Close()
	return b.String()
}

// The methods below publish the package demo 1.0.0, which has the file payload.

func (x *index) deb(payload string) (packages string) {
	const control = "Package: demo\nVersion: 1.0.0\nArchitecture: all\nMaintainer: nobody\nDescription: made up\n"
	deb := "!<arch>\n"
	for _, m := range [][2]string{{"debian-binary", "2.0\n"}, {"control.tar.gz", tarball("control", control)}, {"data.tar.gz", tarball("payload", payload)}} {
		deb += fmt.Sprintf("%-16s%-12d%-6d%-6d%-8d%-10d`\n%s%s", m[0], 0, 0, 0, 644, len(m[1]), m[1], "\n"[:len(m[1])%2])
	}
	x.put(x.url+"/pool/demo.deb", "", deb)
	return fmt.Sprintf("%sFilename: pool/demo.deb\nSize: %d\nSHA256: %s\n", control, len(deb), digest(deb))
}

func (x *index) release(folder, list, packages string) {
	x.put(x.url+folder+list, "", packages)
	x.put(x.url+folder+"Release", "", fmt.Sprintf("Suite: stable\nComponents: main\nArchitectures: all\nDate: Sun, 09 Sep 2001 01:46:40 UTC\nSHA256:\n %s %d %s\n",
		digest(packages), len(packages), list))
}

func (x *index) apt(payload string) {
	x.release("/dists/stable/", "main/binary-all/Packages", x.deb(payload))
}

func (x *index) flatApt(payload string) { x.release("/", "Packages", x.deb(payload)) }

func (x *index) maven(payload string) {
	// Maven before 3.9 adds the second one to each extension.
	for _, a := range [][4]string{{"example", "demo", "1.0.0", payload}, {"org.codehaus.plexus", "plexus-utils", "1.1", ""}} {
		pom := fmt.Sprintf("<project><modelVersion>4.0.0</modelVersion><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></project>", a[0], a[1], a[2])
		for extension, text := range map[string]string{"pom": pom, "jar": zipped("payload", a[3])} {
			url := fmt.Sprintf("%s/%s/%s/%s/%[3]s-%[4]s.%s", x.url, strings.ReplaceAll(a[0], ".", "/"), a[1], a[2], extension)
			x.put(url, "", text)
			x.put(url+".sha1", "", fmt.Sprintf("%x", sha1.Sum([]byte(text))))
		}
	}
}

const wheelFile, wheelMetadata = "demo-1.0.0-py3-none-any.whl", "Metadata-Version: 2.1\nName: demo\nVersion: 1.0.0\n"

func (x *index) wheel(payload string) (url, sum string) {
	const info = "demo-1.0.0.dist-info/"
	wheel := zipped("payload", payload, info+"METADATA", wheelMetadata,
		info+"WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n", info+"RECORD", "")
	x.put(x.files+"/"+wheelFile, "", wheel)
	return x.files + "/" + wheelFile, digest(wheel)
}

// pip has the metadata only in the wheel, where uv reads it with ranges.
func (x *index) pip(payload string) {
	url, sum := x.wheel(payload)
	x.put(x.url+"/simple/demo/", "text/html", fmt.Sprintf(`<!DOCTYPE html><a href="%s#sha256=%s">%s</a>`, url, sum, wheelFile))
}

// pipJSON follows PEP 691 and PEP 714.
func (x *index) pipJSON(payload string) {
	url, sum := x.wheel(payload)
	x.put(url+".metadata", "", wheelMetadata)
	x.headers.Store("/simple/demo/", http.Header{"Vary": {"Accept"}, "Cache-Control": {"max-age=600, public"}})
	x.put(x.url+"/simple/demo/", "application/vnd.pypi.simple.v1+json", fmt.Sprintf(`{"meta": {"api-version": "1.0"}, "name": "demo",
		"files": [{"filename": %q, "url": %q, "hashes": {"sha256": %q}, "core-metadata": true}]}`, wheelFile, url, sum))
}

func (x *index) npm(payload string) {
	url, archive := x.url+"/demo/-/demo-1.0.0.tgz", tarball("package/package.json", `{"name": "demo", "version": "1.0.0"}`, "package/payload", payload)
	sum := sha512.Sum512([]byte(archive))
	x.put(url, "", archive)
	x.put(x.url+"/demo", "application/json", fmt.Sprintf(`{"name": "demo", "readme": %q, "dist-tags": {"latest": "1.0.0"},
		"versions": {"1.0.0": {"name": "demo", "version": "1.0.0", "dist": {"tarball": %q, "integrity": "sha512-%s"}}}}`,
		base64.StdEncoding.EncodeToString([]byte(payload)), url, base64.StdEncoding.EncodeToString(sum[:]))) // so the index is as large as the package
}

func (x *index) golang(payload string) {
	const module, versions = "module demo.example/demo\n", "/demo.example/demo/@v/"
	x.put(x.url+versions+"list", "", "v1.0.0\n")
	x.put(x.url+versions+"v1.0.0.info", "", `{"Version": "v1.0.0"}`)
	x.put(x.url+versions+"v1.0.0.mod", "", module)
	const root = "demo.example/demo@v1.0.0/"
	x.putSigned(versions+"v1.0.0.zip", zipped(root+"go.mod", module, root+"demo.go", "package demo\n", root+"payload", payload))
}

func (x *index) crate(payload, dl, url string) {
	const root = "demo-1.0.0/"
	crate := tarball(root+"Cargo.toml", "[package]\nname = \"demo\"\nversion = \"1.0.0\"\n", root+"src/lib.rs", "", root+"payload", payload)
	x.put(url, "", crate)
	x.put(x.url+"/config.json", "", fmt.Sprintf(`{"dl": %q}`, dl))
	x.put(x.url+"/de/mo/demo", "text/plain", fmt.Sprintf(`{"name": "demo", "vers": "1.0.0", "deps": [], "features": {}, "cksum": %q}`, digest(crate)))
}

func (x *index) cargo(payload string) {
	x.crate(payload, x.url+"/crates", x.url+"/crates/demo/1.0.0/download")
}

func (x *index) cargoElsewhere(payload string) {
	x.crate(payload, x.files+"/{crate}-{version}.crate", x.files+"/demo-1.0.0.crate")
}

func (x *index) helm(payload string) {
	url, chart := x.files+"/demo-1.0.0.tgz", tarball("demo/Chart.yaml", "{apiVersion: v2, name: demo, version: 1.0.0}", "demo/payload", payload)
	x.put(url, "", chart)
	x.put(x.url+"/index.yaml", "text/plain", fmt.Sprintf("apiVersion: v1\nentries:\n  demo:\n  - apiVersion: v2\n    name: demo\n    version: 1.0.0\n    urls:\n    - %s\n", url))
}

// image publishes an index of platforms, as most public images have.
func (x *index) image(payload string) {
	const types = "application/vnd.oci.image."
	describe := func(kind, text string) string {
		return fmt.Sprintf(`"mediaType": %q, "size": %d, "digest": "sha256:%s"`, types+kind, len(text), digest(text))
	}
	blob := func(kind, text string) string {
		x.putSigned("/v2/demo/blobs/sha256:"+digest(text), text)
		return describe(kind, text)
	}
	manifest := func(kind, fields string, tags ...string) string {
		text := fmt.Sprintf(`{"schemaVersion": 2, "mediaType": %q, %s}`, types+kind, fields)
		for _, name := range append(tags, "sha256:"+digest(text)) {
			x.put(x.url+"/v2/demo/manifests/"+name, "", text)
			x.headers.Store("/v2/demo/manifests/"+name, http.Header{"Content-Type": {types + kind}, "Docker-Content-Digest": {"sha256:" + digest(text)}})
		}
		return describe(kind, text)
	}
	layer, platform := tarred("payload", payload), fmt.Sprintf(`"architecture": %q, "os": "linux"`, runtime.GOARCH)
	config := blob("config.v1+json", fmt.Sprintf(`{%s, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}`, platform, digest(layer)))
	one := manifest("manifest.v1+json", fmt.Sprintf(`"config": {%s}, "layers": [{%s}]`, config, blob("layer.v1.tar+gzip", packed(layer))))
	manifest("index.v1+json", fmt.Sprintf(`"manifests": [{%s, "platform": {%s}}]`, one, platform), "1.0.0")
	x.put(x.url+"/v2/", "", "{}")
	x.headers.Store("/v2/", http.Header{"Docker-Distribution-Api-Version": {"registry/2.0"}})
	x.put(x.files+"/token", "", fmt.Sprintf(`{"token": %q}`, strings.TrimPrefix(realmsToken, "Bearer ")))
}

func (x *index) nuget(payload string) {
	x.put(x.url+"/v3/index.json", "application/json", fmt.Sprintf(`{"version": "3.0.0", "resources": [{"@id": "%s/flat/", "@type": "PackageBaseAddress/3.0.0"}]}`, x.url))
	x.put(x.url+"/flat/demo/index.json", "application/json", `{"versions": ["1.0.0"]}`)
	x.put(x.url+"/flat/demo/1.0.0/demo.1.0.0.nupkg", "", zipped("payload", payload, "demo.nuspec",
		"<package><metadata><id>demo</id><version>1.0.0</version><authors>nobody</authors><description>made up</description></metadata></package>"))
}

const modelCommit = "0123456789abcdef0123456789abcdef01234567"

// weights are on the second host, and the hub's redirect describes them.
func (x *index) weights(payload string) {
	for _, revision := range []string{"main", modelCommit} {
		path := "/team/demo/resolve/" + revision + "/model.safetensors"
		x.putSigned(path, payload)
		x.headers.Store(path, http.Header{"X-Repo-Commit": {modelCommit}, "X-Linked-Etag": {`"` + digest(payload) + `"`}, "X-Linked-Size": {strconv.Itoa(len(payload))}})
	}
}

// modelConfig is a small file, for which a hub redirects to a path of its own.
func (x *index) modelConfig(payload string) {
	const path = "/api/resolve-cache/models/team/demo/" + modelCommit + "/config.json"
	for _, revision := range []string{"main", modelCommit} {
		x.headers.Store("/team/demo/resolve/"+revision+"/config.json", http.Header{"X-Repo-Commit": {modelCommit}, "Location": {path}})
	}
	x.headers.Store(path, http.Header{"X-Repo-Commit": {modelCommit}})
	x.put(x.url+path, "", payload)
}

func (x *index) file(payload string) { x.putSigned("/releases/v1/payload", payload) }

// object has a path to which no rule gives a TTL.
func (x *index) object(payload string) { x.put(x.url+"/bucket/payload", "", payload) }

func (x *index) git(payload string) {
	root := filepath.Dir(testkit.Files(x.t, "payload", payload))
	client(x.t, nil, nil, "sh", "-ec", `cd "$0"; git init -q demo; mv payload demo; cd demo; git add .; git -c user.name=a -c user.email=a@example commit -qm a`, root)
	git, _ := exec.LookPath("git") // it has just run
	x.program = &cgi.Handler{Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + root, "GIT_HTTP_EXPORT_ALL=1"}, Stderr: io.Discard}
}
