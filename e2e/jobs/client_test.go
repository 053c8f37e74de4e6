//go:build linux

package jobs_test

import (
	"cmp"
	"context"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A client is a real program. Each run has a new home, so it has no cache of its own, and no
// settings that lead to other servers.
type client struct {
	program string // on the PATH, or with a slash below the folder of scripts/install/*
	script  string // gets the variables of [trial.run], and leaves each answer in the folder got

	user  string                   // whose token it has, where each client has its own; ROUND stands for the round
	reads func(round int) []string // the names of its answers; nil: payloadFile

	needsTLS bool // it sends a login only by HTTPS
}

func (c client) as(user string) client {
	c.user = user
	return c
}

func always(reads ...string) func(int) []string { return func(int) []string { return reads } }

const (
	// payloadFile is the file that each package, image and repository has.
	payloadFile = "payload"
	// lockedFile is the payload of the version that a lock file pins, which is the first.
	lockedFile = "locked"
	// stranger is a user whose token neither the upstream nor the cache knows.
	stranger = "stranger"
	// clientToken is the token that a node demands when it logs in for its clients.
	clientToken = "a-token-of-the-nodes-that-is-long-enough"
)

func tokenOf(user string) string { return "a-token-of-the-upstream-for-" + user }

// A result is what one run of a client has got.
type result struct {
	client  client
	owner   string // for whom the upstream must have made the answers
	reads   []string
	answers map[string]string // by read
	output  string
}

func (r result) lastWords() string { return r.output[max(0, len(r.output)-600):] }

// credential returns a client's token or password, and the user that the upstream then sees.
func (r *trial) credential(c client) (secret, owner string) {
	user := strings.ReplaceAll(c.user, "ROUND", fmt.Sprint(r.round))
	switch {
	case user == stranger:
		return "a-token-that-nobody-has-ever-issued", stranger
	case r.job.holder == nobody || r.open:
		return "", anybody
	case r.job.holder == theNode:
		return clientToken, nodeUser
	case user == "":
		return r.origin.password, anybody
	}
	return tokenOf(user), user
}

// run may be called from any goroutine.
func (r *trial) run(c client, s stage, host string) result {
	secret, owner := r.credential(c)
	res := result{client: c, owner: owner, reads: []string{payloadFile}, answers: map[string]string{}}
	if c.reads != nil {
		res.reads = c.reads(r.round)
	}
	env, err := c.find()
	home, mkErr := os.MkdirTemp("", "client")
	defer os.RemoveAll(home)
	if err = cmp.Or(err, mkErr, os.Mkdir(filepath.Join(home, "got"), 0o700)); err != nil {
		r.t.Errorf("%s cannot run: %v", c.program, err)
		return res
	}
	if r.job.balancer != noBalancer {
		balancer := httptest.NewServer(r.balancerTo(host, s))
		defer balancer.Close()
		host = balancer.Listener.Addr().String()
	}
	// While the origin works, a client of an API reads everything twice, as CI does.
	passes := "1"
	if s == working {
		passes = "1 2"
	}
	env = append(env, "HOME="+home, "PATH="+os.Getenv("PATH"), "HOST="+host, "URL=http://"+host,
		"ORIGIN="+strings.TrimPrefix(r.origin.url, "http://"), "PASSWORD="+secret, "PASSES="+passes, "STAGE="+string(s), "KEPT="+r.origin.dir,
		"TEAM="+r.origin.team, "VERSION="+versionName(int(r.origin.version.Load())), "READS="+strings.Join(res.reads, " "))
	if c.needsTLS && r.job.holder != nobody {
		balancer := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: host}))
		defer balancer.Close()
		authority := filepath.Join(home, "authority.pem")
		if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: balancer.Certificate().Raw}), 0o600); err != nil {
			r.t.Error(err)
		}
		env = append(env, "URL="+balancer.URL, "SSL_CERT_FILE="+authority)
	}
	withProcessor(s, func() { res.output = runScript(r.t.Context(), c.script, home, env) })
	for _, read := range res.reads {
		if text, err := os.ReadFile(filepath.Join(home, "got", read)); err == nil {
			res.answers[read] = string(text)
		}
	}
	return res
}

// balancerTo returns a load balancer, which names its client in X-Forwarded-For.
func (r *trial) balancerTo(host string, s stage) *httputil.ReverseProxy {
	address := insiderByVPN
	if s.isOutage() && r.job.balancer == newAddresses {
		address = fmt.Sprint("10.0.1.", r.round/roundsOfOutage)
	}
	return &httputil.ReverseProxy{
		Transport: &http.Transport{DialContext: dialerAt(trustedProxy).DialContext, DisableKeepAlives: true, DisableCompression: true},
		Rewrite: func(req *httputil.ProxyRequest) {
			req.Out.URL.Scheme, req.Out.URL.Host = "http", host
			req.Out.Header.Set("X-Forwarded-For", address)
		}}
}

// succeeded is how the output of a script ends that has not failed.
const succeeded = "(<nil>)"

// runScript ends a script that goes on trying, with all its children.
func runScript(ctx context.Context, script, dir string, env []string) (output string) {
	ctx, cancel := context.WithTimeout(ctx, 2*testkit.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = dir, env, testkit.Patience
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.CombinedOutput()
	return fmt.Sprintf("%s(%v)", out, err)
}

// find returns the variables with which the script finds its program.
func (c client) find() (env []string, err error) {
	testdata, err := filepath.Abs("testdata")
	if err != nil {
		return nil, err
	}
	home, _ := os.UserHomeDir() // without it, only cargo fails
	env = []string{"TESTDATA=" + testdata, "RUSTUP_HOME=" + cmp.Or(os.Getenv("RUSTUP_HOME"), filepath.Join(home, ".rustup"))}
	name, file, ours := strings.Cut(c.program, "/")
	if !ours {
		path, err := exec.LookPath(name)
		return append(env, "PROGRAM="+path), err
	}
	root, err := testkit.Find(name)
	return append(env, "ROOT="+root, "PROGRAM="+filepath.Join(root, file), libraryPath(root)), err
}

// libraryPath lets a program from scripts/debian find the libraries beside it.
func libraryPath(root string) string {
	libraries, _ := filepath.Glob(root + "/usr/lib/*-linux-gnu*") // an error would be one of the pattern
	return "LD_LIBRARY_PATH=" + strings.Join(libraries, ":")
}

// processors has a slot for each program that is doing more than waiting. A cache that lacks
// processor time would see timeouts of its own making.
var processors = make(chan struct{}, 2*runtime.NumCPU())

// awaitFreeProcessor holds back a new trial while others queue, because idle nodes cost processor time too.
func awaitFreeProcessor() {
	for full := true; full; full = len(processors) == cap(processors) {
		<-time.After(400 * time.Millisecond)
	}
}

// withProcessor gives the slot back early if the work must be waiting by then. After the origin's
// return it takes none, because the wait for a slot would count as the cache's time.
func withProcessor(s stage, do func()) {
	if s != returned {
		processors <- struct{}{}
		release, busy := sync.OnceFunc(func() { <-processors }), testkit.Patience
		if s.isSilent() {
			busy = time.Second
		}
		defer release()
		defer time.AfterFunc(busy, release).Stop()
	}
	do()
}
