package server_test

import (
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
)

func TestASlowClientGetsNothingThatTheDeviceHasDamagedMeanwhile(t *testing.T) {
	t.Parallel()
	const at = 1<<20 - 64<<10 // in the block that is being sent, and beyond what the sockets hold
	body := noise(1, largeSize)
	n := start(t, newDepot(body, 0, forAnHour).serve, withDisk)
	n.expectBody(body, "GET /a")
	file := must(os.OpenFile(n.files()[0], os.O_RDWR, 0))
	defer file.Close()
	page := must(unix.Mmap(int(file.Fd()), at, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
	page[0] = body[at] // a further write to the dirty page changes no time of the file, like damage by a device
	response := n.dial().send(head("GET /a")).begin("GET")

	page[0]++
	must(0, unix.Munmap(page))
	must(0, file.Sync())
	pagecache.Drop(file, at, 0)
	if must(pagecache.Has(file, at, 1)) {
		t.Skip("the page cache keeps the page")
	}
	got, err := io.ReadAll(response.Body)
	if err == nil || !strings.HasPrefix(body, string(got)) {
		t.Errorf("%d bytes, right: %t, %v", len(got), strings.HasPrefix(body, string(got)), err)
	}
	n.expectBody(body, "GET /a")
}
