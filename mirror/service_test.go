package mirror_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func withAddress(addresses ...string) mirror.Options {
	return mirror.Options{Addresses: addresses, Listen: "127.0.0.1:0"}.WithDefaults()
}

func TestAnAddressNamesAService(t *testing.T) {
	for address, want := range map[string]string{
		"service://web":  "http://web: web in , [] ",
		"service://web/": "http://web: web in , [] ",
		"service+https://shop/web?registry=k8s&port=https&tag=a&tag=b&path=/my app/": "https://web.shop/my%20app: shop/web in k8s, [a b] https",
		"service://MY_GROUP@@providers:a.B::":                                        "http://providers-a.B-.MY_GROUP: MY_GROUP@@providers:a.B:: in , [] ",
	} {
		o := withAddress(address)
		if err := o.Validate(); err != nil {
			t.Fatalf("%s: %v", address, err)
		}
		s := o.Service
		if got := fmt.Sprintf("%s: %s in %s, %v %s", o.Address, s.Name, s.Registry, s.Select.Tags, s.Select.Port); got != want {
			t.Errorf("%s: got %q, want %q", address, got, want)
		}
	}
}

func TestAMistypedServiceGetsAClearError(t *testing.T) {
	for address, want := range map[string]string{
		"service://":                     "names no service; one expected, like service://web",
		"service:web":                    "names no service",
		"services://web":                 "or service://NAME",
		"consul://web":                   "or service://NAME",
		"web":                            "or service://NAME",
		"service://web:8080":             "it has a port",
		"service://me:secret@web":        "it has a user",
		"service:///web":                 "empty segment",
		"service://web?regisrty=a":       `no parameter "regisrty"; registry, tag`,
		"service://web?tag=":             "tag is empty",
		"service://web?zone=a&zone=b":    "zone is given twice",
		"service://web?path=app":         "like /app",
		"service://web?path=/a/../b":     "without . and ..",
		"service://web?a=%zz":            "cannot be read",
		"service://web http://127.0.0.1": "a service stands alone",
	} {
		err := withAddress(strings.Fields(address)...).Validate()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got %v, want one error with %q", address, err, want)
		}
	}
}

func TestCopiesBelongToTheNameOfAService(t *testing.T) {
	for other, same := range map[string]bool{
		"service://web?tag=v2&zone=a&version=1": true, "service://api": false, "http://web": false,
		"service://web?registry=staging": false, "service://web?port=admin": false, "service://web?path=/a": false,
	} {
		if got := withAddress(other).Provenance == withAddress("service://web").Provenance; got != same {
			t.Errorf("%s has the copies of service://web: %t", other, got)
		}
	}
}
