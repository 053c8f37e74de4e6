// Package localtoken lets a command find the token that a node on the same machine has made for its
// admin port. The node names the token's file, and the file's permissions decide who gets in.
package localtoken

import (
	"crypto/tls"
	"net/http"
	"net/url"
	"path/filepath"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// Header has the path of the file in the admin port's answer to /healthz.
const Header = "Edgecache-Token-File"

// FileName returns that of the token for a port.
func FileName(port string) string { return "admin-" + port + ".token" }

// patience is short, because the command's own request says what is wrong with a node that does not answer.
const patience = 2 * time.Second

// Find returns the token of the admin port at a URL of this machine, and its file. Both are "" if there is none to read.
func Find(address string, config *tls.Config) (token, path string) {
	u, err := url.Parse(address)
	if err != nil {
		return "", ""
	}
	client := http.Client{
		Timeout: patience, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := client.Head(address + "/healthz")
	if err != nil {
		return "", ""
	}
	resp.Body.Close()
	// Any process may listen on a port, so it must not get another port's token, or any other file, by naming that.
	if path = resp.Header.Get(Header); !filepath.IsAbs(path) || filepath.Base(path) != FileName(u.Port()) {
		return "", ""
	}
	if token, err = textfile.ReadSecret(path); err != nil {
		return "", ""
	}
	return token, path
}
