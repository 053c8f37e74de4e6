package link_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestMain(m *testing.M) {
	testkit.MostlyWaiting()
	goleak.VerifyTestMain(m)
}
