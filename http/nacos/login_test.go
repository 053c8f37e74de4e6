package nacos_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

// logsIn demands the access token and its life, or else the status.
func (n *node) logsIn(password, want string) {
	n.t.Helper()
	status, body := n.send("POST", "/nacos/v3/auth/user/login?username=writer", "password="+password)
	var said struct {
		AccessToken string
		TokenTTL    int
	}
	must(n.t, json.Unmarshal([]byte(body), &said))
	got := fmt.Sprint(said.AccessToken, " ", said.TokenTTL)
	if status != 200 {
		if got = fmt.Sprint(status); strings.Contains(body, password) {
			n.t.Errorf("the refusal has the password: %s", body)
		}
	}
	if got != want {
		n.t.Errorf("login with %q: %s, want %s", password, body, want)
	}
}

func TestThePasswordIsATokenOfTheNode(t *testing.T) {
	t.Parallel()
	start(t, setup{}).logsIn("anything", "none 18000")
	n := start(t, setup{tokens: []httpd.Token{token("app", "read")}})
	n.logsIn("app-secret", "app-secret 18000")
	n.logsIn("app-secret:unused", "app-secret 18000")
	n.logsIn("mistaken", "403")
	n.logsIn("app-secret%zz", "400")
}

func TestNacosGetsItsPartOfThePasswordAndIsNotNeededToRead(t *testing.T) {
	t.Parallel()
	nacos := startNacos(t, withWriter)
	open, guarded := start(t, setup{proxy: nacos}), start(t, setup{proxy: nacos, tokens: []httpd.Token{token("app", "read")}})
	open.logsIn("pass:word", nacostest.WriterToken+" 18000")
	open.logsIn("mistaken", "403")
	guarded.logsIn("app-secret:pass:word", "app-secret:"+nacostest.WriterToken+" 18000")
	guarded.logsIn("app-secret", "app-secret 18000")
	guarded.logsIn("app-secret:mistaken", "app-secret 10")
	guarded.logsIn("pass:word", "403")
	if status, _ := guarded.send("POST", "/nacos/v1/auth/login", "password=app-secret:x"); status != 404 {
		t.Errorf("a login that Nacos does not have: status %d", status)
	}
	heardNo(t, nacos, "app-secret")
	must(t, nacos.Break(nacostest.Refuse))
	open.logsIn("pass:word", "503")
	for agent, want := range map[string]int{
		"Java/17.0.2": 503, "Go-http-client/1.1": 503, "curl/8.5.0": 503, "python-requests/2.32": 503, "": 503,
		"Python/3.12 aiohttp/3.9": 200, "Nacos-Python-Client:v1.0.0": 200,
	} {
		if status, body := open.send("POST", "/nacos/v1/auth/users/login?username=writer", "password=x", "User-Agent: "+agent); status != want {
			t.Errorf("%s: %d %s, want %d", agent, status, body, want)
		}
	}
	guarded.logsIn("app-secret:pass:word", "app-secret 10")
}
