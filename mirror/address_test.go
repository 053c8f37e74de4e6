package mirror_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestAnAddressWithoutRightsMustBePublicAndItsOwn(t *testing.T) {
	for addresses, want := range map[[2]string]string{
		{"", ""}:                            "",
		{"198.51.100.1", "2001:db8::1"}:     "",
		{"10.0.0.1", ""}:                    "stranger_address",
		{"", "127.0.0.1"}:                   "unknown_address",
		{"", "198.51.100.0/24"}:             "unknown_address",
		{"", mirror.DefaultStrangerAddress}: "two addresses expected",
	} {
		o := mirror.Defaults()
		o.Addresses, o.StrangerAddress, o.UnknownAddress = []string{"http://origin.example"}, addresses[0], addresses[1]
		if err := o.Validate(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", addresses, err, want)
		}
	}
}
