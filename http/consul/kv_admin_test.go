package consul_test

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/registry"
)

func TestOnlyRulesForKeysShowTheirPrefixesAndRegistry(t *testing.T) {
	n := serveKeys(t, newKVStore("config/a"), nil)
	n.renew(t)
	if _, err := n.Cache.Refresh(t.Context(), []registry.Selector{{Key: registry.Key{Registry: "consul.kv", Name: "config/..."}}}); err != nil {
		t.Fatal(err)
	}
	shows := map[string]bool{"*": false, "*/config*": false, "consul*": false, "consul.kv": true, "consul.kv/config/*": true}
	data, admin := httpd.Defaults(), httpd.AdminDefaults()
	data.Listen, admin.Listen, data.Drain = "127.0.0.1:0", "127.0.0.1:0", 0
	for rule := range shows {
		admin.Tokens = append(admin.Tokens, httpd.Token{Name: "t" + strconv.Itoa(len(admin.Tokens)),
			SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(rule))), Scopes: []string{"admin"}, Read: []string{rule}})
	}
	s, err := httpd.New(data, admin, httpd.Deps{Answerer: &registry.Answerer{Engine: n.Cache}, Control: n.Cache, Ready: n.Cache.Ready,
		RegistryNames: func() []string { return []string{"service", "consul.kv"} }})
	if err == nil {
		err = s.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	port := facetest.Node{URL: "http://" + s.AdminAddr()}
	for path, word := range map[string]string{
		"/v1/entries": "config/...", "/v1/entries/search": "config/...", "/v1/report": "config/...",
		"/v1/entries?registry=none": "consul.kv", "/v1/watch?prefix=&registry=none": "consul.kv",
		"/v1/registries/none/services": "consul.kv", "/v1/registries/none/services/web": "consul.kv",
		"/v1/registries/consul.kv/services": `"services"`, "/v1/registries/consul.kv/services/config/...": "not-found",
	} {
		for rule, want := range shows {
			if r := port.Get(t, path, "Authorization: Bearer "+rule); strings.Contains(r.Body, word) != want {
				t.Errorf("%s with the rule %s: %d %s; want %s in it: %v", path, rule, r.Status, r.Body, word, want)
			}
		}
	}
}
