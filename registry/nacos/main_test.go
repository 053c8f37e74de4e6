package nacos_test

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// The data port of a node starts a goroutine of fasthttp that never ends.
	goleak.VerifyTestMain(m, goleak.Cleanup(endServer), goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"))
}
