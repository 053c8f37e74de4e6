// Package socket opens the ports that take many connections, and has the type of their sockets.
//
// On Linux a [Conn] differs from a [net.TCPConn] in three ways:
//
//   - It can wait for the next request without a goroutine or a buffer; see [Conn.Park].
//   - It reads only when epoll has reported something, so a request costs one read and not two.
//   - It joins epoll, and starts a timer, only when it has to wait. A connection with one request does neither.
//
// Its epoll sets are files that Go's own poller watches, so no thread waits in the kernel for them.
package socket
