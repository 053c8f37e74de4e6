package registry

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A DataError is a part of a registry's answer that cannot be read. Only this part
// is left out; the rest is served.
type DataError struct {
	Where string // for example "instances[3]" or "web.yaml: services[0]"; "": the whole answer
	Err   error
}

func (f DataError) String() string {
	if f.Where == "" {
		return f.Err.Error()
	}
	return f.Where + ": " + f.Err.Error()
}

// noInstanceError returns the error for a record of which no instance can be read. To
// answer with an empty list would say something else: that the service has
// none.
func noInstanceError(dataErrors []DataError) error {
	return fmt.Errorf("%s; no instance can be read", dataErrors[0])
}

// Check brings the record's endpoints into the form in which they are served.
// It leaves out instances that nobody could connect to, notes a data error for each, and calls
// [Record.DropRepeats]. It marks the revision of a record with data errors. It returns an error if
// the record had instances and none is left. Call it before sealing a record of a registry.
func (r *Record) Check() error {
	r.Instances = slices.DeleteFunc(r.Instances, func(in Instance) bool {
		err := in.check()
		if err != nil {
			r.DataErrors = append(r.DataErrors, DataError{fmt.Sprintf("instance %q", in.ID), err})
		}
		return err != nil
	})
	r.DropRepeats()
	if len(r.Instances) == 0 && len(r.DataErrors) > 0 {
		return noInstanceError(r.DataErrors)
	}
	if len(r.DataErrors) > 0 && !r.Revision.Incomplete() {
		r.Revision.Token = incomplete + r.Revision.Token
	}
	return nil
}

const incomplete = "incomplete "

// Incomplete reports whether the record of this revision has data errors. Check marks
// the token, so that no source takes the record for unchanged: a sealed record
// no longer has its data errors, so the source must send them again.
func (r Revision) Incomplete() bool { return strings.HasPrefix(r.Token, incomplete) }

func (in *Instance) check() error {
	if len(in.Endpoints) == 0 {
		return errors.New("address or url expected")
	}
	for i := range in.Endpoints {
		if err := in.Endpoints[i].check(); err != nil {
			return err
		}
	}
	return nil
}
