package node

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
)

var compileOnce = testkit.CompileOnce(guest.Compile)

func TestMain(m *testing.M) {
	testkit.MostlyWaiting()
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
		// The client of a Redis Cluster ends these by itself, a moment after it is closed.
		goleak.IgnoreAnyFunction("github.com/redis/rueidis.(*clusterClient)._refresh.func2"),
		goleak.IgnoreAnyFunction("github.com/redis/rueidis.(*call).DelayDo.func1"))
}
