package http_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/a2a"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/mcp"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// A blabber is a registry whose errors quote its token, and another name.
type blabber struct{ *shelf }

func (blabber) Lookup(context.Context, string, *registry.Record) (*registry.Record, error) {
	token, err := outbound.Token("token", "blabbed-token", "").Get()
	return nil, &registry.UpstreamError{Registry: "r", NameOnly: true, Err: errors.Join(err, errors.New("payroll is closed to "+token))}
}

func TestErrorsTellNoSecretAndNoNameBeyondTheToken(t *testing.T) {
	t.Parallel()
	co := cache.Defaults()
	for _, kind := range registry.Kinds() {
		co.Registries = append(co.Registries, cache.Registry{Name: string(kind), Type: "memory", Kind: kind, Source: blabber{&shelf{kind: kind, names: []string{"open-1"}}}})
	}
	c, err := cache.New(co)
	if err == nil {
		err = c.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	o, a := http.Defaults(), http.AdminDefaults()
	tokens := []http.Token{limited(), hashed("root", "root-secret", nil, "admin")}
	o.Listen, a.Listen, o.Drain, o.Tokens, a.Tokens = "127.0.0.1:0", "127.0.0.1:0", 0, tokens, tokens
	s, err := http.New(o, a, http.Deps{
		Answerer: &registry.Answerer{Engine: c}, Control: c, Ready: c.Ready, RegistryNames: func() []string { return []string{"service"} },
		Faces: []face.Face{a2a.Face(), mcp.New("1"), consul.New(consul.Defaults())},
	})
	if err == nil {
		err = s.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	data, admin, names := "http://"+s.Addr(), "http://"+s.AdminAddr(), `{"services":[{"name":"open-1"}]}`
	for _, r := range [][3]string{
		{"GET", data + "/v1/services/open-1"}, {"GET", admin + "/v1/explanations/open-1"}, {"GET", data + "/v1/watch?service=open-1"},
		{"POST", data + "/v1/lookup", names}, {"POST", admin + "/v1/refresh", names}, {"GET", data + "/v1/tools"},
		{"GET", data + "/v1/health/service/open-1"}, {"GET", data + "/v0.1/servers/open-1/versions"},
	} {
		if _, answer := askWhole(t, r[0], r[1], "root-secret", r[2]); !strings.Contains(answer, "payroll is closed to ***") || strings.Contains(answer, "blabbed") {
			t.Errorf("%s with all rights: %s", r[1], answer)
		}
		if _, answer := askWhole(t, r[0], r[1], "limited-secret", r[2]); strings.Contains(answer, "payroll") || !strings.Contains(answer, "in the status") {
			t.Errorf("%s with some names: %s", r[1], answer)
		}
	}
	if _, answer := askWhole(t, "GET", data+"/v1/services/open-1", "limited-secret", ""); !strings.Contains(answer, "registry failed, and no cached answer may be served; ") {
		t.Errorf("the error does not say why the cache is of no help: %s", answer)
	}
}
