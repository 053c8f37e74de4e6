//go:build linux

package promises_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/edgecache/edgecache/internal/testkit"
)

var freezeNames = []string{"db", "shop-api", "shop-web", "web"}

// A freezeRun knows what the confirmed commands have frozen. The version of a service is the port of its instance.
type freezeRun struct {
	*twinRun
	file    string
	disks   []string // of the members; nil: they are never full
	current int
	frozen  map[string]int
}

// A freezeCommand is a request to the admin port, for the names with a prefix.
type freezeCommand struct {
	path, prefix string
	body         object
}

var freezeCommands = []freezeCommand{
	{"/v1/freeze", "", object{}},
	{"/v1/invalidate", "web", object{"services": []object{{"name": "web"}}, "mode": "hard"}},
	{"/v1/unfreeze", "db", object{"service": "db"}},
	{"/v1/freeze", "web", object{"service": "web"}},
	{"/v1/invalidate", "shop-", object{"prefixes": []string{"shop-"}, "mode": "hard"}},
	{"/v1/unfreeze", "", object{}},
}

func playFreezeRestarts(tr *twinRun) { (&freezeRun{twinRun: tr}).play(false) }

func playFreezeDisks(tr *twinRun) { (&freezeRun{twinRun: tr}).play(true) }

// play demands that each confirmed command holds on each member's own disk, and on all nodes after kill -9 of all.
func (r *freezeRun) play(fillsDisks bool) {
	r.file, r.frozen = filepath.Join(r.t.TempDir(), "services.json"), map[string]int{}
	r.change()
	r.startNodes(func(n *node) object {
		if n.isLeaf() {
			return object{}
		}
		if fillsDisks {
			r.mount(filepath.Join(n.process.Dir, "data"))
		}
		return object{"registries": []object{{"name": "r", "type": "file", "path": r.file, "warm": "all"}}}
	})
	r.next()
	r.awaitAnswers()
	for range *twinRounds {
		for _, c := range freezeCommands {
			r.give(c)
			r.restartAll()
			r.change()
			r.awaitAnswers()
		}
	}
	if r.tally["confirmed at once"] == 0 {
		r.t.Errorf("no command was confirmed on a full disk, so the case shows too little: %v", r.tally)
	}
}

func (r *freezeRun) change() {
	r.current++
	var services []object
	for _, name := range freezeNames {
		services = append(services, object{"name": name, "instances": []object{{"address": "192.0.2.1", "port": r.current}}})
	}
	testkit.WriteFile(r.t, r.file, text(object{"services": services}))
}

func (r *freezeRun) mount(dir string) {
	r.must(os.MkdirAll(dir, 0o700))
	if err := syscall.Mount("edgecache-promises", dir, "tmpfs", 0, "size=200m,mode=700"); err != nil {
		r.t.Skipf("this case needs root, to mount a disk: %v", err)
	}
	r.t.Cleanup(func() { r.must(syscall.Unmount(dir, syscall.MNT_DETACH)) })
	r.disks = append(r.disks, dir)
}

// fill acts as another program, which also takes the space that the nodes give up.
func (r *freezeRun) fill() {
	block := make([]byte, 64<<10)
	for range 4 {
		for _, dir := range r.disks {
			file, err := os.OpenFile(filepath.Join(dir, "filler"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
			for err == nil {
				_, err = file.Write(block)
			}
			if file.Close(); !errors.Is(err, syscall.ENOSPC) {
				r.t.Fatal(err)
			}
			r.rest(pace / 2)
		}
	}
}

func (r *freezeRun) free() {
	for _, dir := range r.disks {
		r.must(os.RemoveAll(filepath.Join(dir, "filler")))
	}
}

// give returns once all members have confirmed a command. If a full disk refuses it, it is repeated with room.
func (r *freezeRun) give(c freezeCommand) {
	n, outcome := pick(r.random, r.members()...), "confirmed at once"
	r.step("%s gets %s for %s*", n.name, c.path, c.prefix)
	r.fill()
	r.await(recovers, "the command is confirmed", func() error {
		var report struct{ Confirmed []string }
		err := n.manage(http.MethodPost, c.path, with(c.body, object{"registry": "r", "wait": "all", "timeout": "10s"}), &report)
		if err == nil && len(report.Confirmed) == len(r.members()) {
			return nil
		}
		r.free()
		outcome = "confirmed later"
		return fmt.Errorf("confirmed by %v, with the error %v", report.Confirmed, err)
	})
	r.tally[outcome]++
	for _, name := range freezeNames {
		switch _, isFrozen := r.frozen[name]; {
		case !strings.HasPrefix(name, c.prefix):
		case c.path != "/v1/freeze":
			delete(r.frozen, name)
		case !isFrozen:
			r.frozen[name] = r.current
		}
	}
	for _, n := range r.members() {
		r.holds(n, "once it has confirmed")
	}
}

// restartAll kills all nodes. One member then has to answer by its own disk, before it meets another.
func (r *freezeRun) restartAll() {
	for _, n := range r.nodes {
		n.kill()
	}
	r.free()
	r.client.CloseIdleConnections()
	alone := pick(r.random, r.members()...)
	alone.start()
	r.holds(alone, "alone after kill -9")
	for _, n := range r.judged(alone) {
		n.start()
	}
	r.awaitCluster()
}

func (r *freezeRun) holds(n *node, when string) {
	for _, name := range freezeNames {
		if version, isFrozen := r.read(n, name); isFrozen != (r.frozen[name] != 0) || isFrozen && version != r.frozen[name] {
			r.breach(invalidated, fmt.Sprintf("%s serves version %d of %s (frozen: %v) %s, but the commands have left %v", n.name, version, name, isFrozen, when, r.frozen))
		}
	}
}

func (r *freezeRun) awaitAnswers() {
	for _, n := range r.nodes {
		r.await(recovers, n.name+" follows the commands and the registry", func() error {
			for _, name := range freezeNames {
				want, wantsFrozen := r.frozen[name]
				if !wantsFrozen {
					want = r.current
				}
				if version, isFrozen := r.read(n, name); version != want || isFrozen != wantsFrozen {
					return fmt.Errorf("%s has version %d (frozen: %v), want %d (%v)", name, version, isFrozen, want, wantsFrozen)
				}
			}
			return nil
		})
	}
}

// read returns the version 0 if the node has no answer.
func (r *freezeRun) read(n *node, name string) (version int, isFrozen bool) {
	res, err := n.get("/v1/services/" + name + "?view=addresses")
	if err != nil || res.status != http.StatusOK {
		return 0, false
	}
	_, _ = fmt.Sscanf(string(res.body), "192.0.2.1:%d", &version) // it stays 0
	return version, strings.Contains(res.header.Get("Cache-Status"), "frozen")
}
