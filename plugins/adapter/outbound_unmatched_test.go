package adapter_test

import (
	"net"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
)

func TestAllowIsUnmatchedOnlyOnceTheModuleHasRun(t *testing.T) {
	o := script(t, pagedScript)
	o.Config["pages"], o.Allow = 1, append(o.Allow, "https://unused.test")
	synctest.Test(t, func(t *testing.T) {
		a := openEcho(t, o, plugins.HostOptions{})
		adapter.ConnectTo(a, func(string) net.Conn { return pipedHTTP((&pagedRegistry{pages: 1}).serve) })
		if list := a.UnmatchedOptions(); len(list) > 0 {
			t.Errorf("before the first call: %v", list)
		}
		_, err := a.Lookup(t.Context(), "s0", nil)
		if list := a.UnmatchedOptions(); err != nil || len(list) == 0 || list[len(list)-1].Value != "https://unused.test" {
			t.Errorf("after it: %v, %v", list, err)
		}
	})
}
