package doctor

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
)

// listening has the states of sockets that wait for others, as the kernel's tables
// have them.
var listening = map[string]string{"tcp": "0A", "udp": "07"}

// holderOf returns the process that listens at an address, or at one that overlaps it. It
// is zero if nobody is found. It looks at the likely process first, if there is one,
// because a search of all processes can take seconds on a busy machine.
func holderOf(network, address string, likely *Holder) Holder {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return Holder{}
	}
	sockets := map[string]bool{}
	for _, table := range []string{network, network + "6"} {
		if f, err := os.Open("/proc/net/" + table); err == nil { // without the one, the other is still worth a look
			addListeners(sockets, f, network, at)
			_ = f.Close()
		}
	}
	return owner(sockets, likely)
}

// addListeners adds the sockets of a table that listen at an address. The kernel takes
// seconds to list many connections of TCP. They follow the listeners, and are left unread.
func addListeners(sockets map[string]bool, table io.Reader, network string, at *net.TCPAddr) {
	rows := bufio.NewScanner(table)
	rows.Scan() // the heading
	for rows.Scan() {
		// The columns are number, local address, remote address and state, and the
		// tenth is the inode.
		row := strings.Fields(rows.Text())
		waits := len(row) > 9 && row[3] == listening[network]
		if waits && overlaps(row[1], at) {
			sockets["socket:["+row[9]+"]"] = true
		}
		if !waits && network == "tcp" && len(sockets) > 0 {
			return
		}
	}
}

// overlaps reports whether a socket's local address is in the way of another. The
// kernel prints the address as words of 32 bits in the machine's byte order.
func overlaps(local string, at *net.TCPAddr) bool {
	host, samePort := strings.CutSuffix(local, fmt.Sprintf(":%04X", at.Port))
	words, err := hex.DecodeString(host)
	if !samePort || err != nil {
		return false
	}
	var ip net.IP
	for ; len(words) >= 4; words = words[4:] {
		ip = binary.NativeEndian.AppendUint32(ip, binary.BigEndian.Uint32(words))
	}
	return at.IP == nil || at.IP.IsUnspecified() || ip.IsUnspecified() || ip.Equal(at.IP)
}

// owner returns the process that has one of these sockets open.
func owner(sockets map[string]bool, likely *Holder) Holder {
	if len(sockets) == 0 {
		return Holder{}
	}
	all, err := procfs.AllProcs()
	if err != nil {
		return Holder{}
	}
	if i := slices.IndexFunc(all, func(p procfs.Proc) bool { return likely != nil && p.PID == likely.PID }); i > 0 {
		all[0], all[i] = all[i], all[0]
	}
	for _, p := range all {
		files, err := p.FileDescriptorTargets()
		if err != nil { // it has ended, or belongs to another user
			continue
		}
		for _, file := range files {
			if sockets[file] {
				name, _ := p.Comm()
				return Holder{p.PID, name}
			}
		}
	}
	return Holder{}
}
