package registry

import (
	"errors"
	"time"
)

// A Freeze makes all nodes serve some services as they were at one time, whatever their registry says meanwhile.
type Freeze struct {
	ID uint64 `json:"id,string"` // a later command has a greater one
	FreezeScope
	At       time.Time `json:"at"`     // the services are as of this time
	Oldest   time.Time `json:"oldest"` // when the registry last confirmed the oldest record of the snapshot
	Until    time.Time `json:"until"`
	Services int       `json:"services"` // in the snapshot
	Healthy  int       `json:"healthy"`  // their healthy instances
	By       string    `json:"by,omitempty"`
}

// A FreezeScope is a registry, or its names with a prefix, or one name.
type FreezeScope struct {
	Registry string `json:"registry"`
	Prefix   string `json:"prefix,omitempty"`
	Service  string `json:"service,omitempty"`
}

// Selector returns the selector of the same names.
func (s FreezeScope) Selector() Selector {
	return Selector{Key: Key{Registry: s.Registry, Name: s.Service}, Prefix: s.Prefix}
}

// String names the scope for people.
func (s FreezeScope) String() string {
	switch {
	case s.Service != "":
		return s.Service + " of " + s.Registry
	case s.Prefix != "":
		return s.Prefix + "* of " + s.Registry
	}
	return s.Registry
}

// A FreezeRequest asks for a freeze, or for the end of those in a scope. The end takes only a scope, DryRun, Wait and Timeout.
type FreezeRequest struct {
	FreezeScope
	At      time.Time     // its seconds do not count; zero: now
	For     time.Duration // 0: DefaultFreeze, or less if stale_if_error demands that
	Extend  bool          // take the records that are frozen now, in place of those at a time
	Force   bool          // the freeze may outlast stale_if_error
	DryRun  bool
	Wait    Level         // "": LevelAll
	Timeout time.Duration // for building the snapshot and for Wait; 0: the server's default
	By      string        // for people; the server sets it
}

// These are the usual and the longest time of a freeze.
const (
	DefaultFreeze = time.Hour
	LongestFreeze = 7 * 24 * time.Hour
)

// ErrBadFreeze matches the errors of requests for a history or a freeze that the caller must change.
var ErrBadFreeze = errors.New("bad request")

// A FreezeReport says what a request has done, and which nodes follow it.
type FreezeReport struct {
	Freeze  *Freeze         `json:"freeze,omitempty"` // nil for an end
	Changed int             `json:"changed"`          // services whose answer on this member is another one now
	Changes []ServiceChange `json:"changes"`          // the first of those
	Note    string          `json:"note,omitempty"`   // for people

	Unfitting int      `json:"unfitting,omitempty"` // services that the snapshot leaves out, because cache.memory has no room
	Unknown   int      `json:"unknown,omitempty"`   // further services whose answer may be another one; this member has no current record of them
	Missing   int      `json:"missing,omitempty"`   // services that the registry lists, and of which no member had a record
	Unheard   []string `json:"unheard,omitempty"`   // members whose history the snapshot lacks

	Members    int      `json:"members"`
	Confirmed  []string `json:"confirmed"`
	Fenced     []string `json:"fenced"`  // they are not synced until they follow
	Pending    []string `json:"pending"` // they have not confirmed in time; see also [PendingLeaves]
	Leaves     int      `json:"leaves"`  // that are connected
	LeavesDone int      `json:"leaves_done"`
	Older      []string `json:"older"` // always empty; /v1 loses no field
	Done       bool     `json:"done"`  // the request's level was reached
}

// A ServiceChange has the healthy instances of a service before and after a request. Below 0, this member has no record.
type ServiceChange struct {
	Name   string `json:"name"`
	Before int    `json:"before"`
	After  int    `json:"after"`
}

// A ServiceHistory is what one member has seen of a registry's services, or of one of them.
type ServiceHistory struct {
	Registry string          `json:"registry"`
	Service  string          `json:"service,omitempty"`
	Since    time.Time       `json:"since"`   // the earliest minute that a freeze can have by this history
	Minutes  []HistoryMinute `json:"minutes"` // the earliest first; the last one is now
	Freezes  []Freeze        `json:"freezes"`

	Missing     int `json:"missing,omitempty"`     // services that the registry lists, and that Minutes lack
	Unconfirmed int `json:"unconfirmed,omitempty"` // services whose last changes may be missing, because they are only prefetched
	Estimated   int `json:"estimated,omitempty"`   // healthy instances that are taken off for those, by a sample
}

// A HistoryMinute is the state at a full minute, or now.
type HistoryMinute struct {
	At      time.Time `json:"at"`
	Changed int       `json:"changed"` // services that have changed or gone since the minute before
	Healthy int       `json:"healthy"` // instances
}

// Healthy returns how many instances of a record can serve traffic. r may be nil.
func (r *Record) Healthy() (n int) {
	if r == nil {
		return 0
	}
	for i := range r.Instances {
		if r.Instances[i].Health.Within(HealthPassing) {
			n++
		}
	}
	return n
}
