// Package nacosclient drives the real clients of Nacos from tests. One JVM runs any number
// of clients for Java, each with connections of its own. An [SDK] has fewer operations,
// which are the same in four languages.
package nacosclient

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// These are the versions that scripts/install/nacos-client installs.
const (
	Newest = "3.2.1"
	Spring = "3.1.0" // the one that Spring AI Alibaba depends on
)

// A JVM is a process with one version of the client. It runs one call at a time.
type JVM struct {
	command *exec.Cmd

	mu      sync.Mutex // protects the fields below
	in, out *os.File
	answers *bufio.Reader
	clients int
}

// Start runs a JVM until the test ends. That costs seconds, so subtests should share it.
func Start(t testing.TB, version string) *JVM {
	t.Helper()
	dir, home := testkit.Installed(t, "nacos-client"), t.TempDir()
	jars, _ := filepath.Glob(filepath.Join(dir, "*.jar")) // the pattern is valid
	jars = slices.DeleteFunc(jars, func(jar string) bool {
		name := filepath.Base(jar)
		return strings.HasPrefix(name, "nacos-") && !strings.HasSuffix(name, "-"+version+".jar")
	})
	j := &JVM{command: exec.Command("java", "-Xmx192m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Duser.home="+home,
		"-Dcom.alibaba.nacos.client.local.ip=127.0.0.1", "-cp", strings.Join(append(jars, dir), string(filepath.ListSeparator)), "Driver")}
	log, err := os.Create(filepath.Join(home, "output.log"))
	must(t, err)
	defer log.Close()
	var stdin, stdout *os.File
	stdin, j.in, err = os.Pipe()
	must(t, err)
	defer stdin.Close()
	j.out, stdout, err = os.Pipe()
	must(t, err)
	defer stdout.Close()
	j.answers = bufio.NewReader(j.out)
	j.command.Dir, j.command.Stdin, j.command.Stdout, j.command.Stderr = home, stdin, stdout, log
	must(t, j.command.Start())
	t.Cleanup(func() {
		j.Kill()
		_, _ = j.in.Close(), j.out.Close()
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("the log of the Java client ends with:\n%s", text[max(0, len(text)-6000):])
		}
	})
	return j
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Kill ends the JVM as a crash would.
func (j *JVM) Kill() {
	_ = j.command.Process.Kill() // it may have been killed before
	_ = j.command.Wait()         // the error says that it was killed
}

// Properties are those of the client, such as serverAddr, namespace, username and password.
type Properties map[string]string

// A Client is one of the services of the Java client.
type Client struct {
	jvm *JVM
	id  int
}

// Naming returns a NamingService, which is shut down when the test ends.
func (j *JVM) Naming(t testing.TB, p Properties) *Client { return j.open(t, "naming", p) }

// Config returns a ConfigService, which is shut down when the test ends.
func (j *JVM) Config(t testing.TB, p Properties) *Client { return j.open(t, "config", p) }

// AI returns an AiService, which is shut down when the test ends. It has the further
// method "discover", which finds an agent as Spring AI Alibaba does and returns
// {"url", "card"}.
func (j *JVM) AI(t testing.TB, p Properties) *Client { return j.open(t, "ai", p) }

// Admin returns an AiMaintainerService, with which Spring AI Alibaba reads MCP servers
// over HTTP. Only the version Spring has it.
func (j *JVM) Admin(t testing.TB, p Properties) *Client { return j.open(t, "admin", p) }

func (j *JVM) newClient() *Client {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.clients++
	return &Client{j, j.clients}
}

func (j *JVM) open(t testing.TB, kind string, p Properties) *Client {
	t.Helper()
	c := j.newClient()
	must(t, c.Call(nil, "open", kind, p))
	t.Cleanup(c.Close)
	return c
}

// Close shuts the client down.
func (c *Client) Close() { _ = c.Call(nil, "close") } // it may be closed already, or its JVM killed

// A Listener is an argument that stands for a listener of the type that the method
// takes. Within a client, equal names are the same listener.
type Listener struct {
	Name string `json:"listener"`
}

// Heard reads the last event of a listener into result: instances, the text of a
// configuration, a card or an MCP server. Without an event, result stays as it is.
func (c *Client) Heard(result any, l Listener) error { return c.Call(result, "heard", l.Name) }

// An Exception is what a method has thrown.
type Exception struct {
	Code int // of a NacosException; 0: it is another exception
	Text string
}

func (e *Exception) Error() string { return fmt.Sprintf("%s (code %d)", e.Text, e.Code) }

// Call calls a method by its name in Java, and reads the JSON of what it returns into
// result, which may be nil. The types of the arguments choose the overload, and a map or
// a struct stands for an object.
func (c *Client) Call(result any, method string, args ...any) error {
	request, err := json.Marshal(map[string]any{"client": c.id, "method": method, "args": append([]any{}, args...)})
	if err != nil {
		return err
	}
	line, err := c.jvm.exchange(request)
	if err != nil {
		return fmt.Errorf("%s: the JVM does not answer: %w", method, err)
	}
	var answer struct {
		Result json.RawMessage
		Error  *Exception
	}
	switch err := json.Unmarshal(line, &answer); {
	case err != nil:
		return fmt.Errorf("%s: %q: %w", method, line, err)
	case answer.Error != nil:
		return answer.Error
	case result == nil:
		return nil
	}
	return json.Unmarshal(answer.Result, result)
}

// Do is Call for a method that has to succeed.
func (c *Client) Do(t testing.TB, result any, method string, args ...any) {
	t.Helper()
	if err := c.Call(result, method, args...); err != nil {
		text, _ := json.Marshal(args) // Call has said it if they are no JSON
		t.Fatalf("%s%s: %v", method, text, err)
	}
}

func (j *JVM) exchange(request []byte) ([]byte, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if _, err := j.in.Write(append(request, '\n')); err != nil {
		return nil, err
	}
	if err := j.out.SetReadDeadline(time.Now().Add(2 * testkit.Patience)); err != nil {
		return nil, err
	}
	line, err := j.answers.ReadBytes('\n')
	if err != nil {
		_ = j.in.Close() // a late answer would be taken for that of the next call
	}
	return line, err
}
