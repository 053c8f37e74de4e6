package tools_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/tools"
)

func TestAPrivateListIsKeptUnlessACredentialFetchedIt(t *testing.T) {
	url := serve(t, answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[{"name":"payroll"}],"cacheScope":"private"}`}))
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("t0ken-of-payroll"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, row := range map[string]struct {
		server    tools.Server
		all, kept bool
	}{
		"no credential":          {server: tools.Server{URL: url}, kept: true},
		"words in the path":      {server: tools.Server{URL: url + "/payroll/v2"}, kept: true},
		"a token":                {server: tools.Server{URL: url, TokenFile: token}},
		"a header":               {server: tools.Server{URL: url, Headers: map[string]string{"X-Tenant": "a"}}},
		"a query":                {server: tools.Server{URL: url + "?k=a"}},
		"a key in the path":      {server: tools.Server{URL: url + "/Zj9Q5YTk3ZDI"}},
		"allowed for the server": {server: tools.Server{URL: url, TokenFile: token, SharePrivate: true}, kept: true},
		"allowed for all":        {server: tools.Server{URL: url, TokenFile: token}, all: true, kept: true},
	} {
		row.server.Name = "w"
		rec, err := lookup(t, open(t, func(o *tools.Options) { o.SharePrivate, o.Timeout = row.all, testkit.Patience }, row.server), "w")
		if err != nil {
			t.Fatal(name, err)
		}
		got := string(rec.Document)
		if row.kept && (!strings.Contains(got, "payroll") || strings.Contains(got, "private")) ||
			!row.kept && got != `{"server":{"transport":"streamable-http","private":true}}` {
			t.Errorf("%s: document %s", name, got)
		}
	}
}

func TestListsThatWereSharedAreDroppedWithThePermission(t *testing.T) {
	server := tools.Server{Name: "w", URL: "http://127.0.0.1:9/mcp"}
	plain, all := open(t, nil, server).Identity(), open(t, func(o *tools.Options) { o.SharePrivate = true }, server).Identity()
	server.SharePrivate = true
	if one := open(t, nil, server).Identity(); plain == all || plain == one {
		t.Errorf("identities %s, %s and %s", plain, all, one)
	}
}
