package server_test

import (
	"os"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/testkit"
)

// usualHits are the requests of make compare. The names are in lower case, as they are over HTTP/2.
var usualHits = []struct {
	name, profile string
	headers       []string
}{
	{"bare", "", nil},
	{"browser", "site", []string{
		`sec-ch-ua: "Chromium";v="140", "Not=A?Brand";v="24", "Google Chrome";v="140"`, "sec-ch-ua-mobile: ?0", `sec-ch-ua-platform: "Linux"`,
		"upgrade-insecure-requests: 1", "user-agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36",
		"accept: text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,image/apng,*/*;q=0.8,application/signed-exchange;v=b3;q=0.7",
		"sec-fetch-site: same-origin", "sec-fetch-mode: navigate", "sec-fetch-user: ?1", "sec-fetch-dest: document", "referer: https://www.example.com/",
		"accept-encoding: gzip, deflate, br, zstd", "accept-language: en-US,en;q=0.9", "priority: u=0, i",
		"cookie: _ga=GA1.1.1234567890.1760000000; _ga_ABCDE12345=GS2.1.s1760000000.o3.g1.t1760000300; _fbp=fb.1.1760000000000.123456789012345678; _gid=GA1.2.1234567890.17",
	}},
	{"token", "api", []string{
		"user-agent: python-requests/2.32.3", "accept-encoding: gzip, deflate", "accept: application/json", "connection: keep-alive",
		"authorization: Bearer " + strings.Repeat("t", 40),
	}},
}

// withProfile sets the keys of a profile, unless its name is "".
func withProfile(name string) func(*config) {
	return func(c *config) {
		if name == "" {
			return
		}
		if err := yaml.Unmarshal(must(os.ReadFile("../../node/config/profiles/"+name+".yaml")), &c.mirror); err != nil {
			panic(err)
		}
	}
}

// repeatedHit starts a mirror with a profile, and returns a function that asks it for a stored response.
func repeatedHit(t testing.TB, profile string, headers []string) (ask func()) {
	mediaType := "application/json"
	if profile == "site" {
		mediaType = "text/html"
	}
	n := start(t, answers(strings.Repeat("x", 1000)+"$", forAnHour, `Etag: "1"`, "Content-Type: "+mediaType), withProfile(profile))
	c, request, answer := n.dial(), []byte(head("GET /services/name-0000000", headers...)), make([]byte, 4096)
	c.send(string(request)).reply("GET")
	if r := c.send(string(request)).reply("GET"); !r.hit() {
		t.Fatal(r)
	}
	return func() {
		for must(c.Write(request)); answer[must(c.Read(answer))-1] != '$'; {
		}
	}
}

func TestTheHitsOfUsualClientsAllocateNothing(t *testing.T) {
	testkit.WithoutRace(t)
	for _, hit := range usualHits[1:] {
		ask := repeatedHit(t, hit.profile, hit.headers)
		// The count includes background work, and the forecast's sample, which takes ever fewer
		// requests. An allocation of the hit itself shows in all rounds.
		allocations := 1.0
		for round := 0; round < 100 && allocations > 0; round++ {
			allocations = testing.AllocsPerRun(traffic.SampleSize, ask)
		}
		if allocations > 0 {
			t.Errorf("%s: %v allocations", hit.name, allocations)
		}
	}
}

func BenchmarkHit(b *testing.B) {
	for _, hit := range usualHits {
		b.Run(hit.name, func(b *testing.B) {
			ask := repeatedHit(b, hit.profile, hit.headers)
			b.ReportAllocs()
			for b.Loop() {
				ask()
			}
		})
	}
}
