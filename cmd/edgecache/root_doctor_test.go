package main

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctorcmd"
	"github.com/edgecache/edgecache/internal/testkit"
)

// portsFile is the configuration of a node with fixed ports, HTTP, ADMIN, PEER
// and GOSSIP. Any machine allows its number of connections and its free space.
const portsFile = `node: {name: edge-1, data_dir: DIR/data}
http: {listen: "127.0.0.1:HTTP", drain: 0s, limits: {connections: 100}}
admin: {listen: "127.0.0.1:ADMIN"}
store: {min_free: 0%}
`

const oneFile = "registries: [{name: files, type: file, path: DIR/web.yaml}]\n"

// withPorts writes a configuration, in which the names of ports are replaced by
// free ones, and the file web.yaml beside it.
func withPorts(t *testing.T, text string) (config string, ports map[string]string) {
	t.Helper()
	names := []string{"HTTP", "ADMIN", "PEER", "GOSSIP", "OTHER"}
	free := testkit.Ports(t, len(names))
	ports = map[string]string{}
	for i, name := range names {
		text, ports[name] = strings.ReplaceAll(text, name, free[i]), free[i]
	}
	return testkit.Files(t, "edgecache.yaml", text, "web.yaml", webFile), ports
}

// diagnose runs `doctor` in a process of its own, as users do. prefix is a command
// that runs the program, or empty.
func diagnose(t *testing.T, config string, prefix ...string) (code int, found doctorcmd.Findings) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	args := append(prefix, self, "doctor", "--config", config, "-o", "json")
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(os.Environ(), asProgram+"=1", "KUBERNETES_SERVICE_HOST=")
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	_ = cmd.Run() // the exit code is what counts
	if err := json.Unmarshal(out.Bytes(), &found); err != nil || strings.Contains(errs.String(), "DATA RACE") {
		t.Fatalf("doctor: %v\n%s%s", err, out.String(), errs.String())
	}
	return cmd.ProcessState.ExitCode(), found
}

// expectFinding checks that doctor has found something and says how to mend it.
func expectFinding(t *testing.T, found doctorcmd.Findings, subject string, wrong bool, what, mend string) {
	t.Helper()
	for _, r := range found.Checks {
		for _, f := range r.Findings {
			if r.Subject == subject && f.Wrong == wrong && strings.Contains(f.What, what) && strings.Contains(f.Mend, mend) {
				return
			}
		}
	}
	t.Errorf("no finding (wrong: %t) about %s with %q and %q in\n%+v", wrong, subject, what, mend, found.Checks)
}

func expectWell(t *testing.T, config string) {
	t.Helper()
	if code, found := diagnose(t, config); code != 0 || !found.Well {
		t.Errorf("doctor = %d\n%+v", code, found)
	}
}

func TestDoctorFindsNothingWrongWithAHealthyNode(t *testing.T) {
	t.Parallel()
	cert, key := certificateFiles(t)
	config, _ := withPorts(t, portsFile+oneFile)
	expectWell(t, config)
	if entries, err := os.ReadDir(filepath.Dir(config)); err != nil || len(entries) != 2 {
		t.Errorf("doctor left something behind: %v %v", entries, err)
	}
	startProcess(t, "--config", config)
	expectWell(t, config)
	config, _ = withPorts(t, portsFile+strings.Replace(oneFile, "}]", ", warm: []}]", 1))
	expectWell(t, config)

	config, _ = withPorts(t, strings.Replace(portsFile, "admin: {", "admin: {tls: {cert: "+cert+", key: "+key+"}, ", 1)+oneFile)
	startProcess(t, "--config", config)
	code, found := diagnose(t, config)
	if code != 0 || !strings.Contains(fmt.Sprint(found), "edge-1 runs") {
		t.Errorf("a node with TLS: doctor = %d\n%+v", code, found)
	}

	config, _ = withPorts(t, strings.Replace(portsFile, "admin: {", "admin: {tokens: [{name: root, sha256: "+strings.Repeat("00", 32)+", scopes: [admin]}], ", 1)+oneFile)
	startProcess(t, "--config", config)
	code, found = diagnose(t, config)
	if code != 0 {
		t.Errorf("a node with tokens: doctor = %d\n%+v", code, found)
	}
	expectFinding(t, found, "node", false, "the node runs, but does not say how it is", "--token-file")
}

func TestDoctorCountsMistakes(t *testing.T) {
	config, _ := withPorts(t, portsFile+strings.Replace(oneFile, "}]", ", services: []}]", 1))
	code, found := diagnose(t, config)
	if code != 1 || len(found.Checks) != 1 || len(found.Checks[0].Findings) != 1 {
		t.Errorf("doctor = %d for one mistake\n%+v", code, found)
	}
}

// TestDoctorFindsFaults makes one fault after the other for real.
func TestDoctorFindsFaults(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	refuses := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "Permission denied", http.StatusForbidden) }))
	t.Cleanup(refuses.Close)
	late := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Date", time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat))
		http.Error(w, "", http.StatusNotFound)
	}))
	t.Cleanup(late.Close)
	tomorrow, tomorrowKey := certificateUntil(t, time.Now().Add(24*time.Hour))
	ended, endedKey := certificateUntil(t, time.Now().Add(-time.Hour))
	tls := func(cert, key string) string {
		return strings.Replace(portsFile, "http: {", "http: {tls: {cert: "+cert+", key: "+key+"}, ", 1)
	}
	secret := filepath.Join(t.TempDir(), "token")
	testkit.WriteFile(t, secret, "a-token\n")
	if err := os.Chmod(secret, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name, config, subject string
		wrong                 bool
		what, mend            string
	}{
		{"a mistake", "cache: {tll: 1s}\n", "configuration", true, "cache.tll: unknown key", "correct it"},
		{"a file without a plugin", portsFile + "filters: [{name: f, plugin: DIR/none.wasm}]\n", "configuration", true, "none.wasm", "correct it"},
		{"a registry that is dead", portsFile + "registries: [{name: dead, type: consul, address: \"http://127.0.0.1:OTHER\"}]\n", "registries", true, "dead: connection refused", "registries.dead.address"},
		{"a registry that refuses", portsFile + "registries: [{name: strict, type: consul, address: \"" + refuses.URL + "\"}]\n", "registries", true, "Permission denied", "the rights that the manual lists for its type"},
		{"another time", portsFile + "registries: [{name: late, type: httpjson, path: \"/{name}\", address: \"" + late.URL + "\"}]\n", "clock", true, "ahead of that of late", "timedatectl"},
		{"a certificate that ends tomorrow", tls(tomorrow, tomorrowKey), "certificates", true, tomorrow + " (http.tls.cert) expires on", "renew it, and replace the file"},
		{"a certificate that has ended", tls(ended, endedKey), "certificates", true, ended + " (http.tls.cert) expired on", "renew it, and replace the file"},
		{"an address of another machine", strings.Replace(portsFile, "127.0.0.1:HTTP", "192.0.2.1:HTTP", 1), "ports", true, "does not have the address 192.0.2.1", "set http.listen"},
		{"too much memory", portsFile + "cache: {memory: 1000TiB}\n", "limits", true, "cache.memory is", "lower cache.memory"},
		{"a directory that nobody can write", strings.Replace(portsFile, "DIR/data", "/proc/data", 1), "disk", true, "/proc/data cannot be written", "chown USER /proc"},
		{"a secret that all can read", portsFile + "registries: [{name: dead, type: consul, token_file: " + secret + ", address: \"http://127.0.0.1:OTHER\"}]\n", "secrets", false, "every user", "chmod o= " + secret},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if runtime.GOOS != "linux" && (tc.subject == "limits" || tc.subject == "disk") {
				t.Skip("only Linux tells")
			}
			config, _ := withPorts(t, tc.config)
			code, found := diagnose(t, config)
			if (code == cli.ExitFailed) != !found.Well {
				t.Errorf("exit code %d, well: %t", code, found.Well)
			}
			expectFinding(t, found, tc.subject, tc.wrong, tc.what, tc.mend)
		})
	}
}

func TestDoctorRepeatsWhatTheRunningNodeSaysOfItsRegistries(t *testing.T) {
	t.Parallel()
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Age", "3600")
		fmt.Fprint(w, `{"name": "web", "instances": [{"address": "10.0.0.1", "port": 80}]}`)
	}))
	t.Cleanup(relay.Close)
	member, ports := withPorts(t, portsFile+`gossip: {peer_listen: "127.0.0.1:PEER"}
registries: [{name: apps, type: httpjson, path: "/{name}", address: "`+relay.URL+`"}]
`)
	leaf, _ := withPorts(t, portsFile+`parent: {address: ["127.0.0.1:`+ports["PEER"]+`"]}`)
	const fault = "registry apps: its answers are already stale when they arrive"
	for _, config := range []string{member, leaf} {
		p := startProcess(t, "--config", config)
		testkit.Eventually(t, "the fault in the status", func() error {
			_, answer := p.request("GET", p.data+"/v1/services/web")
			if _, status := p.request("GET", p.base+"/readyz"); !strings.Contains(status, fault) {
				return fmt.Errorf("%s after %s", status, answer)
			}
			return nil
		})
		_, found := diagnose(t, config)
		expectFinding(t, found, "registries", config == leaf, "its answers are already stale", "")
	}
}

func TestDoctorTellsWhoHoldsAPort(t *testing.T) {
	t.Parallel()
	config, ports := withPorts(t, portsFile+oneFile)
	for port, key := range map[string]string{"HTTP": "http.listen", "ADMIN": "admin.listen"} {
		l, err := net.Listen("tcp", "127.0.0.1:"+ports[port])
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: http.NotFoundHandler()} // not a node, whatever it answers
		go func() { _ = server.Serve(l) }()
		_, found := diagnose(t, config)
		expectFinding(t, found, "ports", true, fmt.Sprintf("process %d", os.Getpid()), "set "+key+" to a free port")
		if err := server.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestDoctorNoticesANodeThatWasStartedWithAnotherName(t *testing.T) {
	t.Parallel()
	config, _ := withPorts(t, portsFile+oneFile)
	startProcess(t, "--config", config, "--set", "node.name=edge-9")
	_, found := diagnose(t, config)
	expectFinding(t, found, "node", false, "node edge-9 answers at admin.listen", "--set node.name=edge-9")
}

func TestDoctorNoticesARegistryThatOnlyTheRunningNodeHas(t *testing.T) {
	t.Parallel()
	config, _ := withPorts(t, portsFile+oneFile)
	startProcess(t, "--config", config, "--origin", deadURL(t), "--listen", "127.0.0.1:0")
	_, found := diagnose(t, config)
	expectFinding(t, found, "node", false, "the registry origin", "--origin")
}

func TestDoctorFindsALowLimitOfFiles(t *testing.T) {
	t.Parallel()
	config, _ := withPorts(t, portsFile+oneFile)
	_, found := diagnose(t, config, "sh", "-c", `ulimit -n 500 && exec "$@"`, "sh")
	expectFinding(t, found, "limits", true, "may open only 500 files", "LimitNOFILE=")
}

func TestDoctorTellsWhoUsesTheDataDirectory(t *testing.T) {
	t.Parallel()
	config, _ := withPorts(t, portsFile+oneFile)
	other := startProcess(t, "--config", config, "--set", "http.listen=127.0.0.1:0", "--set", "admin.listen=127.0.0.1:0")
	_, found := diagnose(t, config)
	expectFinding(t, found, "disk", true, fmt.Sprintf("process %d", other.Pid()), "a node.data_dir of its own")
}

func TestDoctorFindsPeersThatAreGoneOrMistaken(t *testing.T) {
	t.Parallel()
	const cluster = "gossip: {peer_listen: \"127.0.0.1:PEER\", listen: \"127.0.0.1:GOSSIP\"%s}\n"
	first, ports := withPorts(t, portsFile+fmt.Sprintf(cluster, "")+oneFile)
	join := func(port, more string) (config string) {
		text := strings.Replace(portsFile, "edge-1", "edge-2", 1) + fmt.Sprintf(cluster, `, join: ["127.0.0.1:PEER", "127.0.0.1:`+port+`"]`+more) + oneFile
		if strings.Contains(more, "listen:") {
			text = strings.Replace(text, `, listen: "127.0.0.1:GOSSIP"`, "", 1)
		}
		config, _ = withPorts(t, text)
		return config
	}
	one := startProcess(t, "--config", first)
	second := join(ports["PEER"], "")
	expectWell(t, second) // its own address in gossip.join is no fault while it does not run
	two := startProcess(t, "--config", second)
	testkit.Until(t, "two members", func() bool {
		_, body := two.request("GET", two.base+"/v1/members")
		return strings.Count(body, `"alive"`) == 2 && strings.Count(body, `"synced":true`) == 2
	})
	testkit.Until(t, "both know of all freezes", func() bool {
		_, ofOne := one.request("GET", one.base+"/readyz")
		_, ofTwo := two.request("GET", two.base+"/readyz")
		return !strings.Contains(ofOne+ofTwo, "unsynced")
	})
	expectWell(t, second)
	expectWell(t, first)

	// The two files have different paths, which may be on purpose.
	testkit.Until(t, "a member that differs", func() bool {
		_, body := two.request("GET", two.base+"/v1/members")
		return strings.Contains(body, `"problem":"registry files differs from edge-2","warning":true`)
	})
	if _, body := two.request("GET", two.base+"/readyz"); strings.Contains(body, "differs") {
		t.Errorf("a difference makes the node degraded: %s", body)
	}
	_, found := diagnose(t, second)
	expectFinding(t, found, "peers", false, "member edge-1: registry files differs from edge-2", "on purpose")

	_, found = diagnose(t, join(ports["GOSSIP"], ""))
	expectFinding(t, found, "peers", true, "this is a node's gossip port", "gossip.peer_listen, not its gossip.listen")
	_, found = diagnose(t, join(ports["PEER"], ", label: other"))
	expectFinding(t, found, "peers", true, "another label", "the same gossip.label")

	// As behind a firewall, TCP reaches the port that is gossip.listen of all nodes,
	// and UDP does not.
	firewall, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer firewall.Close()
	_, tcpOnly, _ := net.SplitHostPort(firewall.Addr().String())
	_, found = diagnose(t, join(ports["PEER"], fmt.Sprintf(", listen: \"127.0.0.1:%s\"", tcpOnly)))
	expectFinding(t, found, "peers", false, "answers by TCP and not by UDP", "open UDP port "+tcpOnly)

	one.Kill()
	testkit.Until(t, "a member that does not answer", func() bool {
		_, body := two.request("GET", two.base+"/v1/members")
		return strings.Count(body, `"alive"`) == 1
	})
	code, found := diagnose(t, second)
	if code != cli.ExitFailed {
		t.Errorf("exit code %d", code)
	}
	expectFinding(t, found, "peers", true, "nobody answers at 127.0.0.1:"+ports["PEER"], "start the node there")
	expectFinding(t, found, "peers", true, "member edge-1 does not answer", "edgecache forget edge-1")
}

func TestDoctorTellsOfAnOldKeyAndOfARefusedReload(t *testing.T) {
	t.Setenv("CLUSTER_KEY", "the-key-of-the-first-day")
	config, _ := withPorts(t, portsFile+`gossip: {peer_listen: "127.0.0.1:PEER", listen: "127.0.0.1:GOSSIP", secret_file: "${env.CLUSTER_KEY}"}`+"\n"+oneFile)
	p := startProcess(t, "--config", config)
	expectRun(t, 0, "", "keyring", "install", testkit.Files(t, "new.key", "the-key-of-the-day-after"), "--config", config)
	testkit.WriteFile(t, config, strings.Replace(string(contentOf(t, config)), "min_free: 0%", "min_free: 1%", 1))
	p.request("POST", p.base+"/v1/config/reload")
	_, found := diagnose(t, config)
	expectFinding(t, found, "node", false, "gossip.secret_file has old keys", "put the present keys there")
	expectFinding(t, found, "node", true, "the last reload was refused", "edgecache reload")
}

func TestDoctorNoticesAnEditThatTheNodeHasNotApplied(t *testing.T) {
	t.Parallel()
	config, _ := withPorts(t, portsFile+oneFile)
	startServe(t, "--config", config)
	testkit.WriteFile(t, config, string(contentOf(t, config))+"cache: {ttl: 1s}\n")
	_, found := diagnose(t, config)
	expectFinding(t, found, "configuration", false, "was edited", "edgecache reload --config ")

	expectRun(t, cli.ExitDone, "", "reload", "--config", config)
	if _, found = diagnose(t, config); len(found.Checks[0].Findings) > 0 {
		t.Errorf("after a reload: %+v", found.Checks[0])
	}

	testkit.WriteFile(t, config, strings.Replace(string(contentOf(t, config)), "min_free: 0%", "min_free: 1%", 1))
	_, found = diagnose(t, config)
	expectFinding(t, found, "configuration", false, "was edited", "restart the node")
}

func TestDoctorAdvisesOnlyAReloadForTheNewPortOfAMirror(t *testing.T) {
	t.Parallel()
	config, ports := withPorts(t, portsFile+`registries: [{name: api, type: http, address: "`+deadURL(t)+`", listen: "127.0.0.1:0"}]`)
	startServe(t, "--config", config)
	testkit.WriteFile(t, config, strings.Replace(string(contentOf(t, config)), `"127.0.0.1:0"`, `"127.0.0.1:`+ports["OTHER"]+`"`, 1))
	_, found := diagnose(t, config)
	expectFinding(t, found, "ports", false, "registries.api.listen: ", "edgecache reload --config ")
}

func TestDoctorPrintsTwoLinesForAFinding(t *testing.T) {
	config, ports := withPorts(t, portsFile+"registries: [{name: dead, type: consul, address: \"http://127.0.0.1:OTHER\"}]\n")
	var out bytes.Buffer
	if code := run(t.Context(), []string{"doctor", "--config", config}, &out, io.Discard); code != cli.ExitFailed {
		t.Errorf("exit code %d", code)
	}
	want := `WRONG  registries: dead: connection refused (http://127.0.0.1:` + ports["OTHER"] + `)
       → start the registry, let this node through its firewall, or correct registries.dead.address
`
	if !strings.Contains(out.String(), want) || !strings.Contains(out.String(), "\n1 thing to fix") || strings.Contains(out.String(), "\x1b") {
		t.Errorf("doctor:\n%s\nwant\n%s", out.String(), want)
	}
}

// certificateUntil writes a certificate that ends at a time, and was valid for a
// year.
func certificateUntil(t *testing.T, end time.Time) (cert, key string) {
	t.Helper()
	return certificateFiles(t, func(c *x509.Certificate) { c.NotBefore, c.NotAfter = end.AddDate(-1, 0, 0), end })
}
