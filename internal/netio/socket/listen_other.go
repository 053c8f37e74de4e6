//go:build !linux

package socket

import "net"

// listenConfig leaves keep-alive to package net, because not each system lets connections inherit it.
func listenConfig() net.ListenConfig { return net.ListenConfig{} }

func adopt(l *net.TCPListener) (net.Listener, error) { return l, nil }

// A Conn exists only on Linux: here no listener returns one.
type Conn struct{ net.Conn }

// TryRead reads.
func (c *Conn) TryRead(b []byte) (int, error) { return c.Read(b) }

// Park calls then at once.
func (c *Conn) Park(then func()) { go then() }

// Go runs a job.
func (c *Conn) Go(job func()) { go job() }

// Err returns nil.
func (c *Conn) Err() error { return nil }

func (c *Conn) writeBuffers(buffers net.Buffers) (int64, error) { return buffers.WriteTo(c.Conn) }
