package cli

import "fmt"

// These are the exit codes.
const (
	ExitDone        = 0
	ExitFailed      = 1
	ExitUsage       = 2
	ExitNotFound    = 3
	ExitUnconfirmed = 4 // an invalidation was not confirmed in time, or a refresh still runs
	ExitMissed      = 5 // a load test missed a limit
	ExitLeftBehind  = 6 // a member has left with responses that no other has taken
)

// An ExitError ends the program with another code than ExitFailed. If Err is
// nil, nothing more is printed.
type ExitError struct {
	Code int
	Err  error
}

func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

func (e *ExitError) Unwrap() error { return e.Err }
