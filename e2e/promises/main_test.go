//go:build linux

package promises_test

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

var (
	enabled  = flag.Bool("promises", false, "run the cases, which takes minutes")
	installs = flag.Bool("install", false, "first install the servers that the cases need")
	only     = flag.String("case", "", "run only these cases, with commas between them; the start of a name stands for the planned cases that begin so")
	quick    = flag.Bool("quick", false, "run one case for each driver that needs no server")
	goOnFor  = flag.Duration("for", 0, "go on with random cases until this time has passed")
	seed     = flag.Uint64("seed", 0, "of the random cases and of the choices within a case; 0: fixed, or with -for a new one")
	atOnce   = flag.Int("cases", min(8*runtime.NumCPU(), 32), "how many cases run at a time")
	program  = flag.String("program", "", "test this edgecache, and build none")
	older    = flag.String("release", "", "take this edgecache for the old nodes, and build none")
	patience = flag.Duration("patience", testkit.Patience, "how long a case waits for what must come")
	keep     = flag.String("keep", "", "a directory for the logs and the whole history of each failed case")
)

// A lab is what all cases share.
type lab struct {
	program, resolver string
	released          func() (string, error) // returns the program of the last release
	seed              uint64
	machine           *machine
	door              sync.Mutex // is held by the case that begins next
	running           atomic.Int32

	mu     sync.Mutex // protects the fields below
	ports  []string   // that cases have given back
	pairs  []int      // the same for the clients of Nacos, who need two
	counts counts
}

func TestPromises(t *testing.T) {
	if !*enabled {
		t.Skip("`make promises` runs this test")
	}
	relay.NeedDialer(t)
	cases := chosen(t)
	if *installs {
		install(t, cases)
	}
	l := newLab(t, cases)
	began := now()
	t.Logf("seed %d, %d planned cases", l.seed, len(cases))
	queue := make(chan scenario)
	var workers sync.WaitGroup
	for range *atOnce {
		workers.Go(func() {
			for s := range queue {
				l.try(t, s)
			}
		})
	}
	for random := rand.New(rand.NewPCG(l.seed, 0)); len(cases) > 0 || now()-began < *goOnFor; cases = cases[1:] {
		if len(cases) == 0 {
			cases = append(cases, draw(random))
		}
		queue <- cases[0]
	}
	close(queue)
	workers.Wait()
	fmt.Print(l.summary(now() - began))
}

// try runs a case, and again if the machine had no time for it, or another program
// took one of its ports.
func (l *lab) try(t *testing.T, s scenario) {
	const tries = 3
	for try := range tries {
		starved := false
		next := l.admit(try > 0)
		t.Run(s.String(), func(t *testing.T) { l.play(t, s, &starved, next) })
		next()
		l.running.Add(-1)
		if !starved {
			return
		}
	}
	failure := fmt.Sprintf("%s: the machine stood still, or a port was taken, in all %d tries; run fewer cases at a time, as with ARGS=-cases=2", s, tries)
	l.count(func(c *counts) { c.failures = append(c.failures, failure) })
	t.Error(failure)
}

// admit lets one case begin each second. Stalls widen all allowances, so on a busy
// machine more cases at a time would show less. A case that begins anew waits
// until the machine has time or no other case runs. No further case begins before
// next is called.
func (l *lab) admit(anew bool) (next func()) {
	l.door.Lock()
	for l.running.Load() > 0 {
		<-time.After(time.Second)
		if !anew && int(l.running.Load()) < *atOnce/4 || !l.machine.busy() {
			break
		}
	}
	l.running.Add(1)
	return sync.OnceFunc(l.door.Unlock)
}

// planned returns the cases of CI, the longest first. Before them comes budget, which
// needs a processor, and so stalls the fewest others.
func planned() []scenario {
	cases := addLeaves(append(picked(), plan(rand.New(rand.NewPCG(1, 1)))...))
	slices.SortStableFunc(cases, func(a, b scenario) int { return len(b.faults) - len(a.faults) })
	return slices.Insert(cases, 0, budget)
}

// quickCases returns a case for each driver that needs no server: three nodes with the driver's
// longest TTL outlast an outage and a crash, and must then follow the registry again.
func quickCases() (cases []scenario) {
	for _, s := range settings() {
		longest := s.ttl == longTTL || !s.driver.follows
		isQuick := s.driver.installs == nil && !s.driver.content // these faults would only repeat the case of http
		if isQuick && s.shape.name == "alike" && longest {
			cases = append(cases, s.then(faultNamed("dead")).then(faultNamed("kill")))
		}
	}
	return cases
}

func chosen(t *testing.T) (cases []scenario) {
	all := slices.Insert(planned(), 1, twinCases()...)
	if *only == "" && *quick {
		return quickCases()
	}
	if *only == "" {
		return slices.DeleteFunc(all, func(s scenario) bool { return s.driver.costly })
	}
	for name := range strings.SplitSeq(*only, ",") {
		s, err := parse(name)
		if err == nil {
			cases = append(cases, s)
			continue
		}
		some := slices.DeleteFunc(slices.Clone(all), func(s scenario) bool { return !strings.HasPrefix(s.String(), name) })
		if len(some) == 0 {
			t.Fatal(err)
		}
		cases = append(cases, some...)
	}
	return cases
}

// install runs the installers of the drivers that may be needed. Outside of CI, a case
// whose server cannot be installed is skipped.
func install(t *testing.T, cases []scenario) {
	if *goOnFor > 0 {
		cases = append(settings(), cases...)
	}
	var servers []string
	for _, s := range cases {
		servers = append(servers, s.driver.installs...)
	}
	slices.Sort(servers)
	for _, server := range slices.Compact(servers) {
		err := command(strings.Fields("../../scripts/install/" + server)...)
		if err != nil && os.Getenv("CI") != "" {
			t.Fatal(err)
		} else if err != nil {
			t.Log(err)
		}
	}
}

func newLab(t *testing.T, cases []scenario) *lab {
	dir := t.TempDir()
	l := &lab{program: *program, resolver: filepath.Join(dir, "resolve"), seed: cmp.Or(*seed, 1), released: sync.OnceValues(buildRelease)}
	if *seed == 0 && *goOnFor > 0 {
		l.seed = uint64(time.Now().Unix())
	}
	if l.program == "" {
		l.program = filepath.Join(dir, "edgecache")
		if err := testkit.BuildNode(l.program); err != nil {
			t.Fatal(err)
		}
	}
	if slices.ContainsFunc(cases, func(s scenario) bool { return s.driver.kind == service }) || *goOnFor > 0 {
		if err := build("../../client/grpcresolver", "./testdata/resolve", l.resolver); err != nil {
			t.Fatal(err)
		}
	}
	if slices.ContainsFunc(cases, func(s scenario) bool { return s.shape.mixed }) {
		_, _ = l.released() // the compiler would stall other cases; those that need it report the error
	}
	l.machine = watchMachine(t)
	return l
}

func command(args ...string) error {
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", args, err, out)
	}
	return nil
}

func build(module, pkg, to string) error {
	return command("go", "build", "-C", module, "-buildvcs=false", "-ldflags=-s -w", "-o", to, pkg)
}

func buildRelease() (string, error) {
	if *older != "" {
		return *older, nil
	}
	return testkit.BuildRelease(testkit.LastRelease)
}

func (l *lab) release(t *testing.T) string {
	path, err := l.released()
	if err != nil {
		testkit.Missing(t, err.Error())
	}
	return path
}

// port lends a port until the test ends. A long run would use up new ones.
func (l *lab) port(t *testing.T) (port string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for port == "" && len(l.ports) >= 200 { // so a port rests before another case gets it
		if number, _ := strconv.Atoi(l.ports[0]); testkit.Unused(number) == nil { // another program may have taken it
			port = l.ports[0]
		}
		l.ports = l.ports[1:]
	}
	if port == "" {
		port = testkit.Ports(t, 1)[0]
	}
	t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.ports = append(l.ports, port)
	})
	return port
}
