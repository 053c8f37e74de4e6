package registry

import (
	"encoding/binary"
	"time"
)

// The binary form of a Freshness has no field for Expires, and older programs
// refuse a form that has more. So a value that expires is written as three
// windows that end in time, which those programs obey as wishes. An odd number
// of nanoseconds in the last one says that they are limits. The second one has
// whole milliseconds, and its nanoseconds are the seconds by which the value
// outlasts it. So Expires may be read back a little earlier, but never later.

func appendFreshness(dst []byte, f Freshness) []byte {
	if f.Expires > 0 {
		f.TTL = min(max(f.TTL, 1), f.Expires)
		f.StaleWhileRevalidate = min(max(f.StaleWhileRevalidate, 0), f.Expires-f.TTL).Truncate(time.Millisecond)
		f.StaleWhileRevalidate += min((f.Expires-f.TTL-f.StaleWhileRevalidate)/time.Second, time.Millisecond-1)
		f.StaleIfError = max(f.StaleIfError, 0) | 1
	} else if f.limits() {
		f.StaleIfError--
	}
	dst = binary.AppendVarint(dst, int64(f.TTL))
	dst = binary.AppendVarint(dst, int64(f.StaleWhileRevalidate))
	dst = binary.AppendVarint(dst, int64(f.StaleIfError))
	return append(dst, byte(boolBit(f.NoStore)))
}

func (d *decoder) freshness() Freshness {
	f := Freshness{TTL: d.duration(), StaleWhileRevalidate: d.duration(), StaleIfError: d.duration(), NoStore: d.bool()}
	if f.limits() {
		seconds := f.StaleWhileRevalidate % time.Millisecond
		f.StaleWhileRevalidate -= seconds
		f.Expires = f.TTL + f.StaleWhileRevalidate + seconds*time.Second
		f.StaleIfError -= time.Nanosecond
	}
	return f
}

// limits reports whether the windows of a binary form stand for a value that
// expires.
func (f Freshness) limits() bool {
	const longest = 1 << 61 // so that no sum overflows
	return f.TTL > 0 && f.StaleWhileRevalidate >= 0 && max(f.TTL, f.StaleWhileRevalidate) < longest && f.StaleIfError > 0 && f.StaleIfError&1 == 1
}
