package cache_test

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

func wholeAndCutGzip() (whole, cut string) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	io.WriteString(z, strings.Repeat("two", 50))
	z.Close()
	return packed.String(), string(binary.LittleEndian.AppendUint32(packed.Bytes()[:10:10], 32))
}

func TestCutGzipReplacesNoBodyThatASlowDiskHas(t *testing.T) {
	whole, cut := wholeAndCutGzip()
	for next, want := range map[string]string{whole: whole, cut: "one"} {
		withBusyDisk(t, func(t *testing.T, c *cache.Cache, s *testStore, o *httpOrigin) {
			o.has(next)
			time.AfterFunc(time.Second, s.stop("get"))
			response(t.Context(), c, request("1#"))
			time.Sleep(2 * time.Second)
			if got := string(c.InMemory(registry.Key{Registry: "m", Name: "1#"}).Document); got != want {
				t.Errorf("the node holds %q, want %q", got, want)
			}
		})
	}
}

// The sender has taken the page for a new one, and so has not unpacked it.
func TestACopyWithCutGzipReplacesNoBody(t *testing.T) {
	whole, cut := wholeAndCutGzip()
	key := registry.Key{Registry: "m", Name: page}
	ways := map[string]func(t *testing.T, sender *cache.Cache) (receiver *cache.Cache, send func()){
		"a leaf asks": func(t *testing.T, parent *cache.Cache) (*cache.Cache, func()) {
			leaf, _ := leafOf(t, parent)
			return leaf, func() { response(t.Context(), leaf, request(page)) }
		},
		"a parent pushes": func(t *testing.T, parent *cache.Cache) (*cache.Cache, func()) {
			leaf, link := leafOf(t, parent)
			return leaf, func() {
				a := ask.Answer{Key: key}
				a.Order = 1 << 40
				link.pushAhead(&a)
			}
		},
		"a member offers": func(t *testing.T, peer *cache.Cache) (*cache.Cache, func()) {
			member := peerOf(t, peer, newOrigin(time.Minute))
			return member, func() {
				source := peer.Fingerprint("m")
				cp, _ := peer.Copy(registry.Ask{Key: key, Source: source, Younger: -1})
				member.Offer(cp, source, member.Position())
			}
		},
	}
	for name, way := range ways {
		for next, want := range map[string]string{whole: whole, cut: "one"} {
			withMirror(t, time.Minute, func(t *testing.T, sender *cache.Cache, o *httpOrigin) {
				receiver, send := way(t, sender)
				response(t.Context(), receiver, request(page))
				time.Sleep(90 * time.Second)
				o.has(next)
				mustGet(t, sender, page, next)
				send()
				if got := string(receiver.InMemory(key).Document); got != want {
					t.Errorf("%s: the receiver holds %q, want %q", name, got, want)
				}
			})
		}
	}
}
