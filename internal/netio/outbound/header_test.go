package outbound_test

import (
	"fmt"
	"net/http"
	"reflect"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func TestMistakesInHeaders(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{"X-Key", "abc\n", "<nil>"},
		{"X-Key", "", "<nil>"},
		{"host", "a", "headers: host cannot be set"},
		{"a b", "a", `headers: "a b" is not the name of a header`},
		{"", "a", `headers: "" is not the name of a header`},
		{"X-Key", "a\r\nB: c", "headers: the value of X-Key has a control character; one line expected"},
	} {
		if got := fmt.Sprint(outbound.CheckHeader(c.name, c.value, "Host")); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestHeadersAreSentWithoutTheirFinalLineBreak(t *testing.T) {
	headers := map[string]string{"x-key": "abc\n", "Authorization": "Basic abc"}
	for token, authorization := range map[string]string{"": "Basic abc", "t": "Bearer t"} {
		got := http.Header{}
		outbound.Authorize(got, headers, token)
		if want := (http.Header{"X-Key": {"abc"}, "Authorization": {authorization}}); !reflect.DeepEqual(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
