package outbound

import "github.com/edgecache/edgecache/internal/netio/socket"

const readsWithoutWaiting = true

func receive(fd uintptr, b []byte) (int, error) { return socket.Receive(int(fd), b) }
func send(fd uintptr, b []byte) (int, error)    { return socket.Send(int(fd), [][]byte{b}) }
