//go:build linux

package shipped_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// mirrors returns two mirrors with profiles on one port, one of which has a handler.
func mirrors(m *machine, listen, handler string) string {
	return fmt.Sprintf(`registries:
  - {name: files, type: http, profile: downloads, address: "%s:9000", listen: %q, server_names: [files.example],
     rules: [{path: "/releases/v*.bin", ttl: 8760h}]}
  - {name: shop, type: http, profile: api, address: "%[1]s:9001", listen: %[2]q, server_names: [shop.example], ttl: 1d,
     handlers: [{plugin: %[3]q, paths: [/product]}]}
`, m.address, listen, handler)
}

func handler(version int) string {
	return fmt.Sprintf(`/* edgecache {name: join, kind: handler} */
export default { async fetch() {
  const [item, stock] = await Promise.all([fetch("/item"), fetch("/stock")]);
  return new Response("%d " + await item.text() + await stock.text());
} };
`, version)
}

const largePath = "/releases/v1/large.bin"

var large = sync.OnceValue(func() []byte {
	body := make([]byte, 100<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body) // it never fails
	return body
})

// An origin answers the large body at largePath, and each other path with that path.
type origin struct {
	http.Server
	downloads atomic.Int64
}

func startOrigin(m *machine) *origin {
	o := &origin{}
	o.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != largePath {
			fmt.Fprint(w, r.URL.Path)
			return
		}
		o.downloads.Add(1)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(large()))
	})
	m.t.Cleanup(func() { o.Close() })
	for _, port := range []string{":9000", ":9001"} {
		l, err := inNetwork(m, func() (net.Listener, error) { return net.Listen("tcp4", m.address+port) })
		if err != nil {
			m.t.Fatal(err)
		}
		go func() { _ = o.Serve(l) }() // it ends with an error when the origin is closed
	}
	return o
}

// A deployment is a running node with the mirrors, and the commands that operate it.
type deployment struct {
	*machine
	port                            string // host:port of the mirrors
	handler                         string // the file in the machine's directory that the node reads
	status, doctor, reload, restart string
}

// expect returns an error unless a URL has this body.
func (d deployment) expect(url string, want []byte) error {
	client := http.Client{Timeout: testkit.Patience, Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return d.dial(d.port) }}}
	res, err := client.Get(url)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK || !bytes.Equal(body, want) {
		return fmt.Errorf("%s: %s with %d bytes (%x), beginning with %.200q: %v", url, res.Status, len(body), sha256.Sum256(body), body, err)
	}
	return nil
}

func (d deployment) awaitReady() {
	d.t.Helper()
	testkit.Eventually(d.t, "the node is ready", func() error {
		out, err := d.try(d.status)
		if first, _, _ := strings.Cut(out, "\n"); err == nil && (!strings.Contains(first, "ready") || strings.Contains(first, "not ") || strings.Contains(out, "degraded: unsynced")) {
			return fmt.Errorf("the status is %s", out)
		}
		return err
	})
}

func (d deployment) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// doJob reads through both mirrors, changes the handler, and reads again after the origin's end and a restart.
func (d deployment) doJob(o *origin) {
	d.t.Helper()
	d.awaitReady()
	for range 2 {
		d.must(d.expect("http://files.example"+largePath, large()))
		d.must(d.expect("http://shop.example/product", []byte("1 /item/stock")))
	}
	if n := o.downloads.Load(); n != 1 {
		d.t.Errorf("the origin has sent the large body %d times", n)
	}
	d.t.Log(d.run(d.doctor))

	d.write(d.handler, handler(2))
	d.run(d.reload)
	testkit.Eventually(d.t, "the new handler answers", func() error { return d.expect("http://shop.example/product", []byte("2 /item/stock")) })
	if out := d.run(d.status); strings.Contains(out, "degraded") {
		d.t.Errorf("the status is %s", out)
	}

	d.must(o.Close())
	d.run(d.restart)
	d.awaitReady()
	d.must(d.expect("http://files.example"+largePath, large()))
	d.must(d.expect("http://shop.example/product", []byte("2 /item/stock")))
}
