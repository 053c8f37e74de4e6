package textfile_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

func TestURLsLoseTheirCredentials(t *testing.T) {
	for text, want := range map[string]string{
		"http://127.0.0.1:8500":                              "http://127.0.0.1:8500",
		"http://s3cret@host":                                 "http://***@host",
		"http://user:s3cret@host/a@b":                        "http://***@host/a@b",
		"http://user:s3@cret@host":                           "http://***@host",
		"/services/{name}?api_key=s3cret&of={name}&x":        "/services/{name}?api_key=***&of={name}&x",
		`Get "https://host/a?k=s3cret": EOF`:                 `Get "https://host/a?k=***": EOF`,
		"http://a:s3cret@x, http://b:s3cret@y/?c=s3cret#end": "http://***@x, http://***@y/?c=***#end",
		"app:s3cret@host:4222, b:s3cret@[::1]:4222":          "***@host:4222, ***@[::1]:4222",
		"user:alice@example.com in public:GROUP@@web:1":      "user:alice@example.com in public:GROUP@@web:1",
		"/scope/@vendor/web":                                 "/scope/@vendor/web",
		"prefix a?key=[not shown]&z=1# in api":               "prefix a?key=***&z=***# in api",
		"is it a = b? c=d":                                   "is it a = b? c=d",
	} {
		if got := textfile.WithoutCredentials(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestAnAddressLosesItsLogin(t *testing.T) {
	for text, want := range map[string]string{
		"host:4222":                       "host:4222",
		"s3cret@host":                     "***@host",
		"app:s3cret@host":                 "***@host",
		"redis://:s3/c#r et@host:6379":    "redis://***@host:6379",
		"https://host/a@b?key=s3cret":     "https://host/a@b?key=***",
		"https://host:8443/scope/@vendor": "https://host:8443/scope/@vendor",
	} {
		if got := textfile.WithoutLogin(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
