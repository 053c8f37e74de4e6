package doctor

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// listening has the states of sockets that wait for others, as the kernel's tables
// have them.
var listening = map[string]string{"tcp": "0A", "udp": "07"}

// holderOf returns the process that listens at a port, whatever its address. It
// is zero if nobody is found. It looks at the likely process first, if there is one,
// because a search of all processes can take seconds on a busy machine.
func holderOf(network, address string, likely *Holder) Holder {
	_, service, err := net.SplitHostPort(address)
	if err != nil {
		return Holder{}
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil {
		return Holder{}
	}
	sockets := map[string]bool{}
	for _, table := range []string{network, network + "6"} {
		text, _ := os.ReadFile("/proc/net/" + table) // without the one, the other is still worth a look
		for line := range strings.Lines(string(text)) {
			// The columns are number, local address, remote address and state, and the
			// tenth is the inode.
			row := strings.Fields(line)
			if len(row) > 9 && row[3] == listening[network] && strings.HasSuffix(row[1], fmt.Sprintf(":%04X", port)) {
				sockets["socket:["+row[9]+"]"] = true
			}
		}
	}
	return owner(sockets, likely)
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
