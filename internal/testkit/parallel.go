package testkit

import (
	"flag"
	"runtime"
	"strconv"
)

// MostlyWaiting lets three parallel tests run for each processor instead of one. It
// is for the TestMain of a package whose tests wait for real clocks most of the time.
// The command line is parsed later, so -parallel still decides.
func MostlyWaiting() {
	if err := flag.Set("test.parallel", strconv.Itoa(3*runtime.GOMAXPROCS(0))); err != nil {
		panic(err) // only a program that is no test lacks the flag
	}
}
