package testkit_test

import (
	"fmt"
	"runtime"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A spy is a test that notes how it ends, and does not pass that on.
type spy struct {
	testing.TB
	end      string // "", or "error: ", "fatal: " or "skip: " and the message
	logged   string
	cleanups []func()
}

// observe runs a test and its clean-ups.
func observe(t *testing.T, test func(t testing.TB)) *spy {
	s, done := &spy{TB: t}, make(chan struct{})
	go func() {
		defer close(done)
		test(s)
	}()
	<-done
	for _, f := range s.cleanups {
		f()
	}
	return s
}

func (s *spy) stop(end string) {
	s.end = end
	runtime.Goexit()
}

func (s *spy) Fatal(args ...any)                 { s.stop("fatal: " + fmt.Sprint(args...)) }
func (s *spy) Fatalf(format string, args ...any) { s.Fatal(fmt.Sprintf(format, args...)) }
func (s *spy) Errorf(format string, args ...any) { s.end = "error: " + fmt.Sprintf(format, args...) }
func (s *spy) Skip(args ...any)                  { s.stop("skip: " + fmt.Sprint(args...)) }
func (s *spy) Skipf(format string, args ...any)  { s.Skip(fmt.Sprintf(format, args...)) }
func (s *spy) Logf(format string, args ...any)   { s.logged += fmt.Sprintf(format, args...) }
func (s *spy) Failed() bool                      { return s.end != "" }
func (s *spy) Cleanup(f func())                  { s.cleanups = append(s.cleanups, f) }
