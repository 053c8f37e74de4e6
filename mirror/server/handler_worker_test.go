package server_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

func TestNoClientForgesThePlatformsHeadersBehindAWorker(t *testing.T) {
	for way, run := range map[string]func(guest) *web.Response{"fetch": guest.forward, "admit": func(guest) *web.Response { return admit(time.Hour) }} {
		worker := cacheable(run).named("worker")
		worker.Worker = true
		n := start(t, echoesPath)
		n.run(cacheable(func(guest) *web.Response { return admit(time.Hour, "Cf-Of-Guard: set") }).named("guard"), worker)
		n.expect(200, "GET /a", "CF-Connecting-IP: 192.0.2.9", "True-Client-IP: 192.0.2.9", "Cf-Access-Authenticated-User-Email: ann", "CF_IPCountry: XX")
		const unknown = mirror.DefaultUnknownAddress
		for name, want := range map[string]string{
			"Cf-Connecting-Ip": unknown, "True-Client-Ip": unknown, "X-Real-Ip": unknown,
			"Cf-Access-Authenticated-User-Email": "", "Cf_ipcountry": "", "Cf-Of-Guard": "set",
		} {
			if got := n.lastCall().Header.Get(name); got != want {
				t.Errorf("%s: the origin got %s: %q, want %q", way, name, got, want)
			}
		}
	}
}

func TestAWorkerGetsTheLocationOnlyFromATrustedProxy(t *testing.T) {
	for proxy, want := range map[string]string{"127.0.0.1": "AQ", "192.0.2.1": ""} {
		worker := cacheable(func(g guest) *web.Response {
			return text(g.header("Cf-Ipcountry") + g.header("Cf_region") + g.header("Cf-Access-Authenticated-User-Email"))
		}).named("worker")
		worker.Worker = true
		n := start(t, echoesPath, func(c *config) { c.http.TrustedProxies = []string{proxy} })
		n.run(worker)
		n.expectText(want, "GET /a", "CF-IPCountry: AQ", "CF_Region: forged", "Cf-Access-Authenticated-User-Email: ann")
	}
}
