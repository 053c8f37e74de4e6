package artifact_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit/ociregistry"
	"github.com/edgecache/edgecache/plugins/artifact"
)

func TestAURLGivesTheModuleAndTheSignatureBesideIt(t *testing.T) {
	s, files, b := newSite(t), &ociregistry.Registry{}, sample()
	source := "https://" + s.serve(files.ServeHTTP) + "/p.wasm?key=" + password
	s.refuses(source, "404")
	files.Put("p.wasm", b.Module)
	files.Put("p.yaml", b.Manifest)
	s.gets(source, artifact.Bundle{Module: b.Module})
	files.Put("p.wasm.sig", b.Signature)
	s.gets(source, artifact.Bundle{Module: b.Module, Signature: b.Signature})
	if _, err := artifact.Pull(t.Context(), source, hashOf(nil), s.options); err == nil || !strings.Contains(err.Error(), "its sha256 is "+hashOf(b.Module)) {
		t.Errorf("with another hash: %v", err)
	}
}

func TestWhatARegistryListsIsChecked(t *testing.T) {
	s, files := newSite(t), &ociregistry.Registry{}
	name := "oci://" + s.serve(files.ServeHTTP) + "/p"
	module, forged := ociregistry.Digest([]byte("module")), ociregistry.Digest([]byte("forged"))
	files.Put(module, []byte("module"))
	files.Put(forged, []byte("module"))
	layer := func(mediaType, digest string, size int) string {
		return fmt.Sprintf(`{"mediaType": %q, "digest": %q, "size": %d}`, mediaType, digest, size)
	}
	good, foreign := layer("application/wasm", module, 6), layer("application/vnd.oci.image.layer.v1.tar+gzip", forged, 1<<30)
	for layers, want := range map[string]string{
		good + "," + foreign:                     "",
		foreign:                                  "a container image or another artifact, and no plugin",
		good + "," + good:                        "2 layers of the type application/wasm",
		layer("application/wasm", module, 1<<30): "the module has 1073741824 bytes, at most 16777216 expected",
		layer("application/wasm", module, -1):    "a size and a digest",
		layer("application/wasm", "../x", 6):     "a size and a digest",
		layer("application/wasm", forged, 6):     "the module has the digest " + module,
		good + "," + layer("application/vnd.edgecache.manifest.v1+yaml", module, 1<<30): "the manifest has 1073741824 bytes, at most 65536 expected",
	} {
		files.Put("1", []byte(`{"schemaVersion": 2, "layers": [`+layers+`]}`))
		if want == "" {
			s.gets(name+":1", artifact.Bundle{Module: []byte("module")})
		} else {
			s.refuses(name+":1", want)
		}
	}
	s.refuses(name+":2", "the registry has no such name, tag or digest")
	files.Put(forged, []byte(`{"schemaVersion": 2, "layers": [`+good+`]}`))
	s.refuses(name+":1@"+forged, "and "+forged+" is expected")
}

func TestAServerThatSendsTooMuchOrTooSlowlyIsLeft(t *testing.T) {
	huge := func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "1073741824") }
	endless := func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodHead {
			w.Header().Set("Content-Length", "500")
			return
		}
		for chunk := make([]byte, 64<<10); r.Context().Err() == nil; {
			_, _ = w.Write(chunk)
		}
	}
	slow := func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write([]byte("m"))
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}
	const late = "not done after 50ms"
	for _, c := range []struct {
		path   string
		answer http.HandlerFunc
		want   string
	}{
		{"/manifests/", huge, "the OCI manifest has 1073741824 bytes"},
		{"/manifests/", endless, "the OCI manifest goes on after the 65536 bytes"},
		{"/blobs/", endless, "the module goes on after the 6 bytes"},
		{"/blobs/", slow, late},
		{".wasm", huge, "the module has 1073741824 bytes"},
		{".wasm", endless, "the module goes on after the 16777216 bytes"},
		{".wasm", slow, late},
		{".sig", endless, "the signature goes on after the 4096 bytes"},
	} {
		t.Run(c.path+c.want, func(t *testing.T) {
			s, files := newSite(t), &ociregistry.Registry{}
			files.Put("p.wasm", sample().Module)
			_, digest, _ := strings.Cut(s.push(sample(), s.serve(files.ServeHTTP)), "@")
			host := s.serve(func(w http.ResponseWriter, r *http.Request) {
				if !strings.Contains(r.URL.Path, c.path) {
					files.ServeHTTP(w, r)
					return
				}
				w.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json")
				if c.path == "/manifests/" {
					w.Header().Set("Docker-Content-Digest", digest)
				}
				c.answer(w, r)
			})
			if c.want == late {
				s.options.Timeout = 50 * time.Millisecond
			}
			source := "oci://" + host + "/p@" + digest
			if c.path[0] == '.' {
				source = "https://" + host + "/p.wasm"
			}
			s.refuses(source, c.want)
		})
	}
}
