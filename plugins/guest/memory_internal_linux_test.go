package guest

import (
	"bytes"
	"os"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

func TestOnlyTheTopOfAStackIsResident(t *testing.T) {
	stack, _ := withAStack(t).Guest.Memory().Read(0, 1<<20)
	pages := make([]byte, len(stack)/os.Getpagesize())
	if _, _, err := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&stack[0])), uintptr(len(stack)), uintptr(unsafe.Pointer(&pages[0]))); err != 0 {
		t.Skip(err)
	}
	if got := bytes.Count(pages, []byte{1}) * os.Getpagesize(); got > leastStack {
		t.Errorf("%d bytes of the stack are resident, want at most %d", got, leastStack)
	}
}
