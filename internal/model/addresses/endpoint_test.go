package addresses_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/model/addresses"
)

func TestOnlyTheSamePortInTheSameNetworkIsASecondFamily(t *testing.T) {
	for endpoint, want := range map[string]string{
		`{"name":"http_ipv6","address":"fd00::1","port":80}`: "fd00::1",
		`{"name":"lan_ipv6","address":"fd00::1"}`:            "fd00::1",
		`{"name":"second","url":"http://[fd00::1]"}`:         "fd00::1",
		`{"name":"wan_ipv6","address":"fd00::1","port":80}`:  "invalid IP",
		`{"name":"admin","address":"fd00::1","port":81}`:     "invalid IP",
		`{"name":"mapped","address":"::ffff:10.0.0.2"}`:      "invalid IP",
	} {
		rec := parsed(t, `{"address":"10.0.0.1","port":80,"endpoints":[`+endpoint+`]}`)
		if got := addresses.OtherFamily(&rec.Instances[0]).String(); got != want {
			t.Errorf("%s: %s, want %s", endpoint, got, want)
		}
	}
}
