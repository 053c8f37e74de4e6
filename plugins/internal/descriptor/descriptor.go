// Package descriptor has the sockets and bodies that an instance of a guest has open.
//
// A guest has one thread, so it must be able to wait for several of them at once. Each
// descriptor therefore reads one buffer ahead, in a goroutine. Everything else happens
// in the goroutine that runs the guest.
package descriptor

import (
	"context"
	"errors"
	"io"
	"math"
	"time"
)

// A Table has the descriptors of one instance. Its zero value is empty.
type Table struct {
	open  map[int32]*Descriptor
	last  int32         // the number that was given out last
	woken chan struct{} // holds a value if a read may have ended
	calls int           // how many calls have begun

	Use   Use
	Heard time.Time // when the newest bytes came that the guest has read

	Script Script // nil: the streams are real
	// Tap gets what the guest writes, each chunk that it begins to read, and the end of a
	// stream. It must not keep b. It may be nil.
	Tap func(d *Descriptor, wrote bool, b []byte, end error)
}

// Use says what a guest has done with its descriptors in one call.
type Use struct {
	Asked    time.Time // of the first write
	Answered time.Time // when the first bytes came that it has read
	Reused   bool      // it has used a descriptor of an earlier call
	Err      error     // of the last read or write that failed; it may be io.EOF
}

// A Descriptor is one open stream.
type Descriptor struct {
	table  *Table
	stream io.ReadWriteCloser
	call   int // the call that opened it

	buffer  []byte
	reading chan chunk // of the read under way; nil: there is none
	chunk              // what the guest has yet to read
}

type chunk struct {
	rest []byte
	came time.Time
	err  error // comes after rest
	seen bool  // Tap has got it
}

const (
	first      = 16 // lower numbers are left to standard streams and preopened folders
	bufferSize = 32 << 10
)

// ErrAgain is the error of a read for which nothing has come yet.
var ErrAgain = errors.New("nothing has come")

// Begin starts the record of a call's use.
func (t *Table) Begin() { t.calls, t.Use = t.calls+1, Use{} }

// Len returns how many descriptors are open.
func (t *Table) Len() int { return len(t.open) }

// Add opens a descriptor, and returns its number. Closing the stream must end a read
// and a write that are under way.
func (t *Table) Add(stream io.ReadWriteCloser) int32 {
	if t.open == nil {
		t.open, t.woken = map[int32]*Descriptor{}, make(chan struct{}, 1)
	}
	// A number comes back as late as possible, so that a late close hits no other stream.
	for t.last = max(first, t.last%math.MaxInt32+1); t.open[t.last] != nil; {
		t.last = max(first, t.last%math.MaxInt32+1)
	}
	d := &Descriptor{table: t, stream: stream, call: t.calls, buffer: make([]byte, bufferSize)}
	t.open[t.last] = d
	d.readAhead()
	return t.last
}

// Get returns an open descriptor, or nil.
func (t *Table) Get(fd int32) *Descriptor { return t.open[fd] }

// Close closes a descriptor, and reports whether it was open.
func (t *Table) Close(fd int32) bool {
	d := t.open[fd]
	if d == nil {
		return false
	}
	delete(t.open, fd)
	_ = d.stream.Close()
	d.await()
	return true
}

// CloseAll closes all descriptors.
func (t *Table) CloseAll() {
	for fd := range t.open {
		t.Close(fd)
	}
}

// Wait returns when ready reports true, or after patience. It calls ready whenever a
// descriptor may have become ready. The error is that of ctx.
func (t *Table) Wait(ctx context.Context, patience time.Duration, ready func() bool) error {
	if ready() || patience <= 0 {
		return nil
	}
	if t.Script != nil {
		return t.Script.Wait(ctx, patience, ready)
	}
	timer := time.NewTimer(patience)
	defer timer.Stop()
	for {
		select {
		case <-t.woken:
			if ready() {
				return nil
			}
		case <-timer.C:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (d *Descriptor) readAhead() {
	if d.table.Script != nil {
		return
	}
	done, stream, woken := make(chan chunk, 1), d.stream, d.table.woken
	d.reading = done
	go func() {
		n, err := io.ReadAtLeast(stream, d.buffer, 1)
		done <- chunk{rest: d.buffer[:n], came: time.Now(), err: err}
		select {
		case woken <- struct{}{}:
		default:
		}
	}()
}

// await waits for the end of the read under way.
func (d *Descriptor) await() {
	if d.reading != nil {
		d.chunk, d.reading = <-d.reading, nil
	}
}

// Ready reports whether Read would return something else than [ErrAgain].
func (d *Descriptor) Ready() bool {
	if d.table.Script != nil {
		return d.poll()
	}
	if len(d.reading) > 0 {
		d.await()
	}
	return d.reading == nil
}

// Read does not wait. At the end of the stream it returns io.EOF.
func (d *Descriptor) Read(b []byte) (int, error) {
	t := d.used()
	if !d.Ready() {
		return 0, ErrAgain
	}
	if !d.seen && t.Tap != nil {
		t.Tap(d, false, d.rest, d.err)
	}
	d.seen = true
	if len(d.rest) == 0 {
		t.Use.Err = d.err
		return 0, d.err
	}
	n := copy(b, d.rest)
	if t.Use.Answered.IsZero() {
		t.Use.Answered = d.came
	}
	if d.came.After(t.Heard) {
		t.Heard = d.came
	}
	if d.rest = d.rest[n:]; len(d.rest) == 0 {
		d.readAhead()
	}
	return n, nil
}

// Write writes all of b. If ctx ends first, the stream is broken off.
func (d *Descriptor) Write(ctx context.Context, b []byte) error {
	t, stream := d.used(), d.stream
	if t.Use.Asked.IsZero() {
		t.Use.Asked = time.Now()
	}
	if t.Tap != nil {
		t.Tap(d, true, b, nil)
	}
	if t.Script == nil {
		defer context.AfterFunc(ctx, func() { _ = stream.Close() })()
	}
	_, err := stream.Write(b)
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	if err != nil {
		t.Use.Err = err
	}
	return err
}

func (d *Descriptor) used() *Table {
	d.table.Use.Reused = d.table.Use.Reused || d.call != d.table.calls
	return d.table
}

// Stream returns what the descriptor reads.
func (d *Descriptor) Stream() io.ReadWriteCloser { return d.stream }

// Upgrade replaces the stream by the one that wrap makes of it. interrupt must end the
// read under way. Bytes that the guest has not read would pass for bytes of the new
// stream, so they are an error. After an error, close the descriptor.
func (d *Descriptor) Upgrade(interrupt func(), wrap func() (io.ReadWriteCloser, error)) error {
	d.used()
	interrupt()
	if d.await(); len(d.rest) > 0 {
		return errors.New("the server has sent bytes that the plugin has not read")
	}
	stream, err := wrap()
	if err != nil {
		return err
	}
	d.stream = stream
	d.readAhead()
	return nil
}
