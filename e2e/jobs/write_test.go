//go:build linux

package jobs_test

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/suite"
)

// A writer has the scripts with which a team changes a real upstream. They run in the folder that
// clients know as KEPT, with the upstream's credential.
type writer struct {
	program string                          // as that of a client
	setup   string                          // comes before each script
	files   func(edition) map[string]string // what publish needs besides payloadFile; nil: nothing

	create  string // runs before the first version
	publish string // makes a version
	lock    string // pins the first version, straight at the origin, as a team did before it had a mirror
	amend   string // makes each further kind of write, and fails unless it shows at once
	last    string // is a write after which nobody reads until the origin fails
}

// writerTools has `shows TEXT COMMAND…` and its opposite, which both demand that the command succeeds.
const writerTools = `send() { curl -fsS -u any:$PASSWORD "$@"; }
api() { send -o /dev/null -X $1 $URL/api/v1/$2 ${3:+--json "$3"}; }
look() { curl -sS ${READER:+-u any:$READER} "$@"; }
shows() { text=$1; shift; "$@" >shown; grep -q -e "$text" shown; }
lacks() { text=$1; shift; "$@" >shown; ! grep -e "$text" shown; }
`

// write runs a script of the job's writer against a host. The script checks its writes at MIRROR, as READER.
func (o *origin) write(host, script string) {
	if script == "" {
		return
	}
	w := o.job.writer
	env, err := client{program: w.program}.find()
	must(o.t, err)
	reader := map[holder]string{theNode: clientToken, eachClient: o.password}[o.job.holder]
	env = append(env, "HOME="+o.t.TempDir(), "PATH="+os.Getenv("PATH"), "HOST="+host, "URL=http://"+host, "TEAM="+o.team,
		"PASSWORD="+o.password, "MIRROR="+o.mirror, "READER="+reader, "VERSION="+versionName(int(o.version.Load())))
	var out string
	withProcessor(working, func() { out = runScript(o.t.Context(), writerTools+w.setup+"\nset -x\n"+script, o.dir, env) })
	if !strings.HasSuffix(out, succeeded) {
		if o.mirror != "" { // the script does not tell a failure from an outdated answer
			suite.Wrong(o.t, "a node may have hidden a write")
		}
		o.t.Fatalf("a write fails, or does not show at once: %s", out[max(0, len(out)-1500):])
	}
}

// writersHost is the mirror, unless there is none or it lets its clients only read.
func (o *origin) writersHost() string {
	backend := strings.TrimPrefix(o.backend, "http://")
	if o.job.holder == theNode {
		return backend
	}
	return cmp.Or(o.mirror, backend)
}

// release makes a version. Writes are no work of the cache, so their calls do not count.
func (w *writer) release(o *origin, e edition) {
	counted := o.takeCalls()
	testkit.WriteFile(o.t, filepath.Join(o.dir, payloadFile), e.payload)
	if w.files != nil {
		for name, text := range w.files(e) {
			must(o.t, os.MkdirAll(filepath.Dir(filepath.Join(o.dir, name)), 0o700))
			testkit.WriteFile(o.t, filepath.Join(o.dir, name), text)
		}
	}
	switch {
	case e.version == versionName(1):
		o.write(strings.TrimPrefix(o.url, "http://"), w.create+"\n"+w.publish+"\n"+w.lock)
	case o.mirror == "":
		o.write(o.writersHost(), w.publish)
	default:
		o.write(o.writersHost(), w.publish+"\n"+w.amend)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.calls = counted
}

// writeThrough lets the writer use a node meanwhile. nginx is set up only for reads.
func (r *trial) writeThrough(c cache, write func()) {
	if _, ok := c.(*site); ok && r.job.writer != nil {
		r.origin.mirror = c.address(working)
		defer func() { r.origin.mirror = "" }()
	}
	write()
}
