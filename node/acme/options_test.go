package acme

import (
	"fmt"
	"strings"
	"testing"
)

func TestWrongOptionsNameTheirKey(t *testing.T) {
	const directory = "https://127.0.0.1:1/dir"
	for o, want := range map[Options]string{
		Defaults():                            "<nil>",
		{}:                                    "directory: a URL with https://",
		{Directory: "http://127.0.0.1:1/dir"}: "directory: a URL with https://",
		{Directory: "https://ann:s3cret@127.0.0.1:1"}:       "directory: a URL with https://",
		{Directory: directory, Email: "a@b.example"}:        "<nil>",
		{Directory: directory, Email: "mailto:a@b.example"}: "email: ",
		{Directory: directory, CA: "./none.pem"}:            "ca: ",
	} {
		if got := fmt.Sprint(o.Validate()); !strings.HasPrefix(got, want) || strings.Contains(got, "s3cret") {
			t.Errorf("%+v: got %s, want %s", o, got, want)
		}
	}
}

func TestNoTestReachesARealAuthority(t *testing.T) {
	for _, c := range []struct{ directory, name, want string }{
		{Defaults().Directory, shop, "the name is reserved"},
		{Defaults().Directory, "example.com", "the name is reserved"},
		{Defaults().Directory, "www.example.org", "the name is reserved"},
		{Defaults().Directory, "no-example.com", "a test must name"},
		{"https://ca.example/dir", shop, "a test must name"},
		{"https://127.0.0.1:1/dir", shop, "<nil>"},
	} {
		if got := fmt.Sprint(Options{Directory: c.directory}.Refusal(c.name)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s at %s: got %s, want %s", c.name, c.directory, got, c.want)
		}
	}
}
