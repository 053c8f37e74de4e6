package server_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// loginCookies are as large as nginx takes them.
func loginCookies(name string) (cookies []string) {
	for i := range 8 {
		cookies = append(cookies, fmt.Sprintf("%s%d=%s", name, i, strings.Repeat("x", 4090)))
	}
	return cookies
}

func TestLargeCookiesPassInBothDirections(t *testing.T) {
	cookies := loginCookies("s")
	sent := strings.Join(cookies, "; ")
	n := startHTTP2(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Set-Cookie"] = cookies
		body, _ := io.ReadAll(r.Body)
		fmt.Fprint(w, r.Header.Get("Cookie"), string(body))
	}, website)
	for _, c := range []*http.ClientConn{n.connect(false), n.two} {
		for want, r := range map[string]reply{
			"":            n.askOn(c, "GET /login", nil),
			sent:          n.askOn(c, "GET /a", nil, "Cookie: "+sent),
			sent + "form": n.askOn(c, "POST /a", ofUnknownLength("form"), "Cookie: "+sent),
		} {
			if r.body != want || !slices.Equal(r.Header["Set-Cookie"], cookies) {
				t.Errorf("%s: %d with %d cookies, %.100q", r.Proto, r.StatusCode, len(r.Header["Set-Cookie"]), r.body)
			}
		}
	}
}

func TestAVisitorWithLargeCookiesGetsThePublicPageInAnOutage(t *testing.T) {
	n := start(t, answers("public", forAnHour, "Content-Type: text/html"), website)
	n.expect(200, "GET /a")
	n.origin.Close()
	for _, name := range []string{"_ga_", "session"} {
		if r := n.ask("GET /a", "Cookie: "+strings.Join(loginCookies(name), "; ")); r.body != "public" {
			t.Errorf("%s: %s", name, r)
		}
	}
}

func TestTheLimitOfAHeadIsExactAndTheNextRequestIsKept(t *testing.T) {
	sized := func(size int) string {
		return head("GET /a", "A: "+strings.Repeat("b", size-len(head("GET /a", "A: "))))
	}
	for limit, change := range map[int]func(*config){
		40 << 10: func(*config) {},
		8 << 10:  func(c *config) { c.http.Limits.MirrorHeader = 0 },
		2 << 10:  func(c *config) { c.http.Limits.MirrorHeader = 2 << 10 },
	} {
		c := start(t, answers("hello"), change).dial().send(sized(limit/4) + sized(100) + sized(limit) + sized(limit+1))
		for i, want := range []int{200, 200, 200, 431} {
			if r := c.reply("GET"); r.StatusCode != want {
				t.Fatalf("request %d under a limit of %d: %s", i, limit, r)
			}
		}
	}
}
