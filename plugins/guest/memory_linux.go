package guest

import "golang.org/x/sys/unix"

// keepSparse keeps huge pages out of a part of what was reserved. Where the system gives them
// unasked, the first use of a byte would cost 2 MiB.
func keepSparse(b []byte) {
	if len(b) > 0 {
		_ = unix.Madvise(b, unix.MADV_NOHUGEPAGE) // it fails if the kernel has none
	}
}
