package config

import "testing"

func TestAdviceNamesWhatLeadsToTheNode(t *testing.T) {
	for _, row := range []struct {
		source      Source
		admin, want string
	}{
		{Source{}, "127.0.0.1:7401", ""},
		{Source{File: "/etc/e.yaml"}, "127.0.0.1:7401", " --config /etc/e.yaml"},
		{Source{File: "/it's here/e.yaml"}, "", ` --config '/it'\''s here/e.yaml'`},
		{Source{File: "/e", Sets: []string{"admin.listen=:7411"}}, "[::]:7411", " --config /e --address 127.0.0.1:7411"},
		{Source{Environ: []string{"EDGECACHE_ADMIN_LISTEN=[::1]:0"}}, "[::1]:4711", " --address '[::1]:4711'"},
	} {
		if got := row.source.Flags(row.admin); got != row.want {
			t.Errorf("%+v: %q", row, got)
		}
	}
}
