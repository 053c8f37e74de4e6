package server_test

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

// startIndex returns a node whose paths are indexes, and a function that returns its first read.
func startIndex(t *testing.T, origin http.HandlerFunc) (*node, func() traffic.Read) {
	n := start(t, origin, withDisk, func(c *config) {
		c.mirror.Rules = []mirror.Rule{{Path: "*", ReplaceLinks: true, Content: mirror.ContentIndex}}
	})
	ledger := n.ports.AccessControl("api", "127.0.0.1:0", false).Traffic()
	ledger.Add("api")
	return n, func() traffic.Read { return ledger.Sample("api").Reads[0] }
}

func TestOneReadOfALongIndexShowsTheLinkAtItsEnd(t *testing.T) {
	for name, row := range map[string]struct {
		size         int
		packed, away bool
	}{
		"in a record":   {size: 1<<20 + 1, away: true},
		"in a file":     {size: largeSize, away: true},
		"packed":        {size: 1<<20 + 1, packed: true, away: true},
		"to the origin": {size: largeSize},
	} {
		t.Run(name, func(t *testing.T) {
			n, first := startIndex(t, func(w http.ResponseWriter, r *http.Request) {
				host := r.Host
				if row.away {
					host = "files.example"
				}
				body := "<p>" + strings.Repeat(" ", row.size) + `<a href="http://` + host + `/a.whl">`
				if row.packed {
					var packed bytes.Buffer
					packer := gzip.NewWriter(&packed)
					io.WriteString(packer, body)
					packer.Close()
					body = packed.String()
					w.Header().Set("Content-Encoding", "gzip")
				}
				answers(body, forAnHour, aPage, "Content-Length: "+strconv.Itoa(len(body)))(w, r)
			})
			n.expect(200, "GET /a", "Accept-Encoding: gzip")
			testkit.Until(t, "the end of the scan", func() bool { return first().Scan == nil })
			if d := first().Detour; (d != nil) != row.away || len(n.calls()) != 1 {
				t.Errorf("got %+v after %d calls", d, len(n.calls()))
			}
		})
	}
}

func TestAnIndexIsUnscannedUntilItHasArrived(t *testing.T) {
	proceed := make(chan struct{})
	n, first := startIndex(t, func(w http.ResponseWriter, r *http.Request) {
		answers("<p>"+strings.Repeat(" ", largeSize), forAnHour, aPage)(w, r)
		select {
		case <-proceed:
			io.WriteString(w, `<a href="https://files.example/a.whl">`)
		case <-r.Context().Done():
		}
	})
	resp := n.dial().send(head("GET /a")).begin("GET")
	if first().Scan == nil {
		t.Error("a part of the index counts as all of it")
	}
	close(proceed)
	must(io.Copy(io.Discard, resp.Body))
	testkit.Until(t, "a detour", func() bool { return first().Detour != nil })
}
