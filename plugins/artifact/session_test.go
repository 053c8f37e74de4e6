package artifact_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/ociregistry"
	"github.com/edgecache/edgecache/plugins/artifact"
)

func TestCredentialsFollowNoRedirectToAnotherHost(t *testing.T) {
	s, files := newSite(t), &ociregistry.Registry{}
	files.Put("p.wasm", sample().Module)
	s.push(sample(), s.serve(files.ServeHTTP))
	storage := s.serve(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization")+r.Referer() != "" || len(r.TLS.PeerCertificates) > 0 {
			t.Errorf("the storage got %v and %d certificates", r.Header, len(r.TLS.PeerCertificates))
		}
		files.ServeHTTP(w, r)
	})
	front := s.serve(func(w http.ResponseWriter, r *http.Request) {
		if _, sent, _ := r.BasicAuth(); sent != password || len(r.TLS.PeerCertificates) == 0 {
			w.Header().Set("Www-Authenticate", `Basic realm="plugins"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		http.Redirect(w, r, "https://"+storage+r.URL.Path, http.StatusTemporaryRedirect)
	})
	s.refuses("oci://"+front+"/p:1", "the server asks for a login")
	s.logIn(front, "ci:"+password)
	s.refuses("oci://"+front+"/p:1", "401")
	client := s.authority.Issue(t, "node")
	s.options.TLS.Cert, s.options.TLS.Key = client.CertFile, client.KeyFile
	s.gets("oci://"+front+"/p:1", sample())
	s.gets("https://"+front+"/p.wasm?key="+password, artifact.Bundle{Module: sample().Module})

	logins, _ := os.ReadFile(s.options.CredentialsFile)
	t.Setenv("LOGINS", string(logins))
	s.options.CredentialsFile = "${env.LOGINS}"
	s.gets("oci://"+front+"/p:1", sample())
}

func TestALoginIsExchangedForAToken(t *testing.T) {
	s, files := newSite(t), &ociregistry.Registry{}
	host := s.serve(func(w http.ResponseWriter, r *http.Request) {
		_, sent, _ := r.BasicAuth()
		switch {
		case r.URL.Path == "/token" && sent == password:
			fmt.Fprint(w, `{"token": "granted"}`)
		case r.Header.Get("Authorization") == "Bearer granted":
			files.ServeHTTP(w, r)
		default:
			w.Header().Set("Www-Authenticate", `Bearer realm="https://`+r.Host+`/token",service="plugins"`)
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	s.refuses("oci://"+host+"/p:1", "valid credentials for this host expected")
	s.logIn(host, "ci:"+password)
	s.gets(s.push(sample(), host), sample())
}

func TestNoErrorHasThePassword(t *testing.T) {
	s := newSite(t)
	host := s.serve(func(w http.ResponseWriter, r *http.Request) {
		_, sent, _ := r.BasicAuth()
		w.Header().Set("Www-Authenticate", `Basic realm="plugins"`)
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprintf(w, `{"errors": [{"code": "DENIED", "message": "%s is wrong, %s"}]}`, sent, r.Header.Get("Authorization"))
	})
	s.logIn(host, "ci:"+password)
	s.refuses("oci://"+host+"/p:1", "*** is wrong, Basic ***")
	s.logIn(host, password)
	s.refuses("oci://"+host+"/p:1", "user:password in base64 expected")
}

func TestOnlyNamedHostsAreReachedWithoutTLS(t *testing.T) {
	s, files := newSite(t), &ociregistry.Registry{}
	files.Put("p.wasm", sample().Module)
	s.push(sample(), s.serve(files.ServeHTTP))
	server := httptest.NewServer(files)
	defer server.Close()
	plain := strings.TrimPrefix(server.URL, "http://")
	front := s.serve(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, server.URL+r.URL.Path, http.StatusFound)
	})
	for _, source := range []string{"oci://" + plain + "/p:1", "oci://" + front + "/p:1", server.URL + "/p.wasm"} {
		s.refuses(source, "plugins.download.plain_http")
	}
	s.options.PlainHTTP = []string{plain}
	s.gets("oci://"+plain+"/p:1", sample())
	s.gets("oci://"+front+"/p:1", sample())
	s.gets(server.URL+"/p.wasm", artifact.Bundle{Module: sample().Module})
}

func TestADownloadThatBreaksOffIsRepeated(t *testing.T) {
	s, files := newSite(t), &ociregistry.Registry{}
	files.Put("p.wasm", sample().Module)
	var whole atomic.Bool
	host := s.serve(func(w http.ResponseWriter, r *http.Request) {
		if whole.Swap(true) {
			files.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Length", "6")
		_, _ = w.Write([]byte("mod"))
	})
	s.gets("https://"+host+"/p.wasm", artifact.Bundle{Module: sample().Module})
}

func TestOnlyAServerThatMayComeBackIsUnavailable(t *testing.T) {
	s := newSite(t)
	s.options.Once = true
	for host, want := range map[string]bool{testkit.Address(t): true, s.serve(http.NotFound): false} {
		for _, source := range []string{"https://" + host + "/p.wasm", "oci://" + host + "/p:1"} {
			if _, err := artifact.Pull(t.Context(), source, "", s.options); err == nil || errors.Is(err, artifact.ErrUnavailable) != want {
				t.Errorf("%s: %v", source, err)
			}
		}
	}
}

func TestAThrottledRequestIsRepeated(t *testing.T) {
	s, files := newSite(t), &ociregistry.Registry{}
	files.Put("p.wasm", sample().Module)
	var throttled atomic.Bool
	host := s.serve(func(w http.ResponseWriter, r *http.Request) {
		if throttled.Swap(false) {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		files.ServeHTTP(w, r)
	})
	source := s.push(sample(), host)
	throttled.Store(true)
	s.gets(source, sample())
	throttled.Store(true)
	s.gets("https://"+host+"/p.wasm", artifact.Bundle{Module: sample().Module})
}
