// Package ociregistry is an OCI registry in memory, for tests. It checks nothing, so that
// a test can make it serve what a real one would refuse.
package ociregistry

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
)

// A Registry has one set of blobs, manifests and tags for all names. It serves them under
// the last part of any path, so it is a plain web server too. The zero value is empty.
type Registry struct {
	files sync.Map // by digest, tag or file name
}

// Put sets what is served under a digest, a tag or a file name.
func (r *Registry) Put(name string, data []byte) { r.files.Store(name, data) }

// Digest returns the digest of some bytes.
func Digest(data []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(data)) }

func (r *Registry) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	name := path.Base(req.URL.Path)
	switch req.Method {
	case http.MethodPost:
		w.Header().Set("Location", "/upload")
		w.WriteHeader(http.StatusAccepted)
	case http.MethodPut:
		data, _ := io.ReadAll(req.Body) // half a file gets another digest
		r.Put(name, data)
		r.Put(Digest(data), data)
		w.WriteHeader(http.StatusCreated)
	default:
		data, ok := r.files.Load(name)
		if !ok {
			http.NotFound(w, req)
			return
		}
		if strings.Contains(req.URL.Path, "/manifests/") {
			w.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json")
			if strings.HasPrefix(name, "sha256:") {
				w.Header().Set("Docker-Content-Digest", name)
			}
		}
		w.Header().Set("Content-Length", strconv.Itoa(len(data.([]byte))))
		_, _ = w.Write(data.([]byte)) // the client may have refused it
	}
}
