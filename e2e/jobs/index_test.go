//go:build linux

package jobs_test

import (
	"archive/tar"
	"archive/zip"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// An index has the files of an upstream that is a plain web server. It says nothing about caching,
// unless headers does.
type index struct {
	bodies, signed sync.Map // by whole URL; signed has where each redirects to
	headers        sync.Map // further ones of the origin, by path; Location makes a redirect
	signatures     atomic.Int64
}

type body struct {
	mediaType, text, etag string
	packed                func() string
}

// put serves a body. One with a type is packed for the clients that take gzip.
func (x *index) put(url, mediaType, text string) {
	x.bodies.Store(url, body{mediaType, text, digest(text), sync.OnceValue(func() string { return packed(text) })})
}

// putSigned serves a file on the second host, to which the origin redirects with a new signature each time.
func (o *origin) putSigned(path, file, text string) {
	o.signed.Store(o.url+path, o.files+file)
	o.put(o.files+file, "", text)
}

func (o *origin) serveFiles(w http.ResponseWriter, r *http.Request) {
	url := "http://" + r.Host + strings.Replace(r.URL.Path, "/./", "/", 1) // apt asks so for a flat repository
	if h, ok := o.headers.Load(r.URL.Path); ok && !o.isSecondHost(r) {
		maps.Copy(w.Header(), h.(http.Header).Clone())
	}
	target, signed := o.signed.Load(url)
	switch found, ok := o.bodies.Load(url); {
	case w.Header().Get("Location") != "":
		w.WriteHeader(http.StatusTemporaryRedirect)
	case signed:
		http.Redirect(w, r, fmt.Sprintf("%s?signature=%d", target, o.signatures.Add(1)), cmp.Or(o.job.redirect, http.StatusTemporaryRedirect))
	case ok:
		found.(body).ServeHTTP(w, r)
	default:
		http.NotFound(w, r)
	}
}

func (b body) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Has("signature") {
		w.Header().Set("Cache-Control", "private, max-age=0")
	}
	w.Header().Set("Content-Type", cmp.Or(b.mediaType, w.Header().Get("Content-Type"), "application/octet-stream"))
	if b.mediaType != "" && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		b.text, b.etag = b.packed(), b.etag+"-gzip"
		w.Header().Set("Content-Encoding", "gzip")
		w.Header().Add("Vary", "Accept-Encoding")
	}
	w.Header().Set("Etag", `"`+b.etag+`"`)
	http.ServeContent(w, r, "", time.Time{}, strings.NewReader(b.text))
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
