package nacos_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// These are the users of the real server. The reader may read the namespace
// public, and nothing else.
const (
	administrator, administratorPassword = "nacos", "nacos-test"
	reader, readerPassword               = "reader", "reader-test"
)

// startLimit is how long the real server may take to start. Alone it takes 20 s.
const startLimit = 4 * time.Minute

// A realServer is a real Nacos with a login. Tests that use it do not run in
// parallel, and remove what they register.
type realServer struct {
	jars    string
	home    string // the folder of its data and logs
	port    int
	command *exec.Cmd      // nil: it was killed
	stdin   io.WriteCloser // the server ends with it
	token   string         // of the administrator
	client  http.Client
}

// shared is the only real server of this process. TestMain ends it.
var shared struct {
	server *realServer
	err    error
}

// useServer returns the real server, which the first caller starts.
func useServer(t testing.TB) *realServer {
	t.Helper()
	if shared.server == nil && shared.err == nil {
		jars := registrytest.Installed(t, "nacos")
		shared.server, shared.err = newServer(jars)
	}
	if shared.err == nil && shared.server.command == nil { // the test that killed it has failed
		shared.err = shared.server.start()
	}
	if shared.err != nil {
		t.Fatal("the real Nacos: ", shared.err)
	}
	return shared.server
}

func newServer(jars string) (*realServer, error) {
	home, err := os.MkdirTemp("", "nacos")
	if err != nil {
		return nil, err
	}
	s := &realServer{jars: jars, home: home, client: http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}}
	// Nacos derives further ports: gRPC for clients, gRPC for servers, and Raft.
	if s.port, err = testkit.FreePortWith(1000, 1001, -1000); err == nil {
		err = s.start()
	}
	if err == nil {
		err = s.addReader()
	}
	return s, err
}

// start starts the server with the data that it has, and waits until it answers.
func (s *realServer) start() error {
	properties, err := filepath.Abs("testdata/server")
	if err != nil {
		return err
	}
	hessian, err := filepath.Glob(filepath.Join(s.jars, "hessian-4*.jar"))
	if err != nil || len(hessian) != 1 {
		return fmt.Errorf("hessian-4*.jar: %q, %v", hessian, err)
	}
	log, err := os.Create(filepath.Join(s.home, "output.log"))
	if err != nil {
		return err
	}
	defer log.Close()
	// Two jars have the classes of hessian. The newer has to come first, and
	// without the older one the server never pushes.
	classes := strings.Join([]string{s.jars, hessian[0], filepath.Join(s.jars, "*")}, string(filepath.ListSeparator))
	command := exec.Command("java", "-Xms128m", "-Xmx320m", "-XX:MaxMetaspaceSize=256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-Dnacos.standalone=true", "-Dnacos.home="+s.home, "-Dnacos.logs.path="+filepath.Join(s.home, "logs"),
		"-Dnacos.server.ip=127.0.0.1", "-Dnacos.remote.grpc.listen.ip=127.0.0.1", "-Dnacos.server.main.port="+strconv.Itoa(s.port),
		"-cp", classes, "Start", "--spring.config.additional-location=file:"+properties+"/")
	command.Dir, command.Stdout, command.Stderr = s.home, log, log
	if s.stdin, err = command.StdinPipe(); err != nil {
		return err
	}
	if err := command.Start(); err != nil {
		return err
	}
	s.command = command
	return s.await()
}

// await waits until the server answers, and logs in.
func (s *realServer) await() error {
	for end := time.Now().Add(startLimit); ; time.Sleep(100 * time.Millisecond) {
		if _, err := s.send(http.MethodGet, "/v3/admin/core/state/readiness", nil); err == nil {
			break
		}
		if _, err := s.stdin.Write([]byte("\n")); err != nil || time.Now().After(end) { // which it cannot read once it has ended
			s.kill()
			text, _ := os.ReadFile(filepath.Join(s.home, "output.log"))
			return fmt.Errorf("it does not start:\n%s", text[max(0, len(text)-3000):])
		}
	}
	if s.token == "" { // an empty server has no user yet
		if _, err := s.send(http.MethodPost, "/v3/auth/user/admin", url.Values{"password": {administratorPassword}}); err != nil {
			return err
		}
	}
	said, err := s.send(http.MethodPost, "/v3/auth/user/login", url.Values{"username": {administrator}, "password": {administratorPassword}})
	if err != nil {
		return err
	}
	var session struct{ AccessToken string }
	err = json.Unmarshal(said, &session)
	s.token = session.AccessToken
	return err
}

func (s *realServer) addReader() error {
	for _, step := range []struct {
		path string
		form url.Values
	}{
		{"/v3/auth/user", url.Values{"username": {reader}, "password": {readerPassword}}},
		{"/v3/auth/role", url.Values{"username": {reader}, "role": {"READ"}}},
		{"/v3/auth/permission", url.Values{"role": {"READ"}, "resource": {"public:*:*"}, "action": {"r"}}},
	} {
		if _, err := s.send(http.MethodPost, step.path, step.form); err != nil {
			return err
		}
	}
	return nil
}

// kill ends the server at once, as kill -9 does. It keeps its data.
func (s *realServer) kill() {
	if s.command != nil {
		_ = s.command.Process.Kill()
		_ = s.command.Wait() // returns an error, because the process was killed
		s.command = nil
	}
}

// endServer kills the real server, if there is one, removes its data, and ends
// the process.
func endServer(code int) {
	if s := shared.server; s != nil {
		s.kill()
		_ = os.RemoveAll(s.home)
	}
	os.Exit(code)
}

func (s *realServer) address() string { return fmt.Sprintf("http://127.0.0.1:%d/nacos", s.port) }

// options returns those of a source that logs in as the reader.
func (s *realServer) options() nacos.Options {
	return nacos.Options{Name: "nacos", Address: registry.Strings{s.address()}, Username: reader, Password: readerPassword, Timeout: 10 * time.Second}
}

// send sends a request as the administrator, with the form as its query or body,
// and returns the body of the answer.
func (s *realServer) send(method, path string, form url.Values) ([]byte, error) {
	target, body := s.address()+path, ""
	if method == http.MethodPost || method == http.MethodPut {
		body = form.Encode()
	} else {
		target += "?" + form.Encode()
	}
	request, err := http.NewRequest(method, target, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Authorization", "Bearer "+s.token)
	response, err := s.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return text, err
}

// does is send for a test that needs the request to succeed.
func (s *realServer) does(t testing.TB, method, path string, form url.Values) []byte {
	t.Helper()
	text, err := s.send(method, path, form)
	if err != nil {
		t.Fatal(err)
	}
	return text
}
