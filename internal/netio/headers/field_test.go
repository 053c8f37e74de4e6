package headers_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

func TestAFieldKeepsTheSpellingOfItsFirst64Bytes(t *testing.T) {
	long := strings.Repeat("A", 64)
	for sent, want := range map[string]string{"Sec-WebSocket-Key": "", "etag": "", "X-b3_ID": "", "not a token": "", long + "BB": long + "bb"} {
		if want == "" {
			want = sent
		}
		f := headers.NewField(sent, "v")
		if got := string(f.AppendName([]byte(">"))); got != ">"+want || f.Name != http.CanonicalHeaderKey(sent) || !f.Equal(headers.Field{Name: f.Name, Value: "v"}) {
			t.Errorf("%s is written as %s, and found as %s", sent, got, f.Name)
		}
	}
}

// The other case of a hyphen is a carriage return.
func TestTheSpellingOfAnotherNameChangesOnlyLetters(t *testing.T) {
	f := headers.NewField("aBCDEFGH", "v")
	if f.Name = "A-1"; string(f.AppendName(nil)) != "a-1" {
		t.Errorf("got %q", f.AppendName(nil))
	}
}
