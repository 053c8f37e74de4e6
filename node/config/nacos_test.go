package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheSectionNacosIsChecked(t *testing.T) {
	const one, on = "{name: a, type: nacos}", `listen: "127.0.0.1:8848", proxy: `
	for _, row := range []struct{ section, registries, want string }{
		{on + "on", one + ", {name: b, type: nacos, kind: agent}", "<nil> []"},
		{on + "b", one + ", {name: b, type: nacos, address: 192.0.2.1}", "<nil> []"},
		{on + "on", one + ", {name: b, type: nacos, address: 192.0.2.1}", "a and b have different addresses"},
		{on + "on", "{name: a, type: consul}", "there is no registry of type nacos"},
		{on + "a", "{name: a, type: consul}", "the name of a registry of type nacos expected"},
		{on + "a", "{name: a, type: nacos, tls: {cert: c.pem, key: k.pem}}", "would speak for every client"},
		{"proxy: on", one, "it needs nacos.listen"},
		{"keep_configs: true", one, "it needs nacos.proxy"},
		{"handover: -1s", one, "0s or more expected"},
		{`listen: ":65000"`, one, "a port up to 64535"},
		{`group: "*"`, one, "the name of one group expected"},
		{"tls: {cert: c.pem}", one, "together or not at all"},
		{`listen: ":8848"`, one, "<nil> [nacos.listen: whoever reaches :8848 can read"},
	} {
		_, warnings, err := Source{}.Parse(fmt.Appendf(nil, "nacos: {%s}\nregistries: [%s]", row.section, row.registries))
		if got := fmt.Sprintf("%v %v", err, warnings); !strings.Contains(got, row.want) {
			t.Errorf("%+v: %s", row, got)
		}
	}
}
