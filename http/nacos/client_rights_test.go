package nacos_test

import (
	"testing"

	httpd "github.com/edgecache/edgecache/http"
)

func TestEachRequestNeedsATokenWithTheScope(t *testing.T) {
	t.Parallel()
	n := start(t, setup{tokens: []httpd.Token{token("app", "read"), token("scraper", "metrics")}})
	n.fakes["r"].Put("web", at(1))
	c := n.dial("app-secret:for-nacos")
	c.queries("web", "web 1")
	for _, c.Token = range []string{"", "wrong", "scraper-secret", ":app-secret"} {
		c.queries("web", "QueryServiceResponse 403")
		c.subscribes("web", "SubscribeServiceResponse 403")
		c.gets("ServiceListRequest", object{}, "ServiceListResponse 403")
	}
}

func TestAConnectionEndsWithTheRightsOfItsSubscriptions(t *testing.T) {
	t.Parallel()
	n := start(t, setup{tokens: []httpd.Token{token("app", "read"), token("guest", "read"), token("tenant", "read")}})
	app, guest, tenant := n.following("app-secret"), n.following("guest-secret"), n.following("tenant-secret")
	n.setTokens(token("app", "read"), token("tenant", "read", "r/db"))
	n.fakes["r"].Put("web", at(2))
	app.hears("web 2")
	guest.hears("the end")
	tenant.hears("the end")
	n.dial("tenant-secret").subscribes("web", "web")
}

func TestTheFirstTokenEndsTheSubscriptionsOfAnOpenNode(t *testing.T) {
	t.Parallel()
	n := start(t, setup{})
	c := n.following("")
	n.setTokens(token("app", "read"))
	c.hears("the end")
}
