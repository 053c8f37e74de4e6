//go:build !linux

package load

import (
	"sync"
	"time"
)

// An alarm wakes a goroutine.
type alarm struct {
	rung chan struct{}
	once sync.Once
}

func newAlarm() (*alarm, error) { return &alarm{rung: make(chan struct{})}, nil }

// wait returns after d, or once ring was called.
func (a *alarm) wait(d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-a.rung:
	}
}

// ring ends the present call of wait, and all later ones.
func (a *alarm) ring() { a.once.Do(func() { close(a.rung) }) }

func (a *alarm) close() {}
