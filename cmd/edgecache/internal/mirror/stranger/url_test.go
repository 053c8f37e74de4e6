package stranger

import (
	"encoding/base64"
	"encoding/hex"
	"math/rand/v2"
	"testing"
)

func TestWhatAURLNeeds(t *testing.T) {
	const digest = "9f86d081884c7d659a2feaa0c55ad015"
	for _, c := range []struct {
		target string
		kind   Kind
		want   need
	}{
		{"/", Page, oneView}, {"/", Data, oneView}, {"/doku.php?id=start", Page, threeAddresses}, {"/cart.json", Data, threeAddresses},
		{"/wiki/Special:RecentChangesLinked", Page, threeAddresses}, {"/2024-01-05-how-to-use-http2-in-go", Page, threeAddresses},
		{"/wiki/%E6%97%A5%E6%9C%AC%E8%AA%9E%E3%81%AE%E6%AD%B4%E5%8F%B2", Page, threeAddresses}, {"/docs/access-token/overview", Page, threeAddresses},
		{"/k8s-and-s3-guide", Page, threeAddresses}, {"/Windows10InstallationGuide", Page, threeAddresses},
		{"/pixel.gif?n=1", File, twoVisitors}, {"/open/4711.gif", File, twoVisitors},
		{"/style.css?ver=6.1", DatedFile, oneView}, {"/avatars/" + digest + "?size=48", LastingFile, oneView}, {"/i/" + digest, DatedFile, twoVisitors},
		{"/s/" + digest, Page, onlyLink}, {"/a?x=" + digest, Page, onlyLink},
		{"/d/00000000-0000-4000-8000-000000000000", Page, onlyLink}, {"/a.png?signature=1", LastingFile, never},
	} {
		if got := needOf(&View{Target: c.target, Kind: c.kind}); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestRandomTokensLookLikeTokens(t *testing.T) {
	random, token, missed := rand.NewChaCha8([32]byte{}), make([]byte, 16), 0
	for range 1000 {
		_, _ = random.Read(token)
		if !hasToken("/"+hex.EncodeToString(token)) || !hasToken("/"+base64.RawURLEncoding.EncodeToString(token)) {
			missed++
		}
	}
	if missed > 5 {
		t.Errorf("%d of 1000 tokens pass for titles", missed)
	}
}
