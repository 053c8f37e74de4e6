// Package nacosserver runs a real Nacos for tests.
package nacosserver

import (
	_ "embed"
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
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// These are the login of the administrator.
const User, Password = "nacos", "nacos-test"

// startLimit is how long the server may take to start. Alone it takes 20 s.
const startLimit = 4 * time.Minute

//go:embed application.properties
var properties string

// A Server keeps its port and its data when it is killed and launched again.
type Server struct {
	Port  int    // of HTTP
	Token string // of the administrator

	NoLogin bool // Launch turns authentication off

	jars    string
	home    string         // the folder of its data and logs
	command *exec.Cmd      // nil: it does not run
	stdin   io.WriteCloser // the server ends with it
	client  http.Client
}

// New returns a server that does not run yet, and must be closed. jars is the folder that
// scripts/install/nacos prints.
func New(jars string) (*Server, error) {
	// Nacos derives further ports: gRPC for clients, gRPC for servers, and Raft.
	port, err := testkit.FreePortWith(1000, 1001, -1000)
	if err != nil {
		return nil, err
	}
	home, err := os.MkdirTemp("", "nacos")
	if err != nil {
		return nil, err
	}
	return &Server{Port: port, jars: jars, home: home, client: http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}}, nil
}

// Address returns the URL of the HTTP API.
func (s *Server) Address() string { return fmt.Sprintf("http://127.0.0.1:%d/nacos", s.Port) }

// Close kills the server, and removes its data.
func (s *Server) Close() {
	s.Kill()
	_ = os.RemoveAll(s.home) // what stays is in the folder of temporary files
}

// Start starts the server unless it runs, and waits until it answers.
func (s *Server) Start() error {
	if s.command != nil {
		return nil
	}
	if err := s.Launch(); err != nil {
		return err
	}
	return s.Await()
}

// Launch starts the server, and does not wait for it.
func (s *Server) Launch() error {
	settings := fmt.Appendf(nil, "%snacos.core.auth.enabled=%t\nnacos.core.auth.admin.enabled=%[2]t\n", properties, !s.NoLogin)
	if err := os.WriteFile(filepath.Join(s.home, "application.properties"), settings, 0o600); err != nil {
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
		"-Dnacos.server.ip=127.0.0.1", "-Dnacos.remote.grpc.listen.ip=127.0.0.1", "-Dnacos.server.main.port="+strconv.Itoa(s.Port),
		"-cp", classes, "Start", "--spring.config.additional-location=file:"+s.home+"/")
	command.Dir, command.Stdout, command.Stderr = s.home, log, log
	if s.stdin, err = command.StdinPipe(); err != nil {
		return err
	}
	if err := command.Start(); err != nil {
		return err
	}
	s.command = command
	return nil
}

// Await waits until the server answers, and logs in if it must.
func (s *Server) Await() error {
	for end := time.Now().Add(startLimit); ; time.Sleep(100 * time.Millisecond) {
		if _, err := s.Send(http.MethodGet, "/v3/admin/core/state/readiness", nil); err == nil {
			break
		}
		if _, err := s.stdin.Write([]byte("\n")); err != nil || time.Now().After(end) { // which it cannot read once it has ended
			s.Kill()
			text, _ := os.ReadFile(filepath.Join(s.home, "output.log"))
			return fmt.Errorf("it does not start:\n%s", text[max(0, len(text)-3000):])
		}
	}
	if s.NoLogin {
		return nil
	}
	if s.Token == "" { // an empty server has no user yet
		if _, err := s.Send(http.MethodPost, "/v3/auth/user/admin", url.Values{"password": {Password}}); err != nil {
			return err
		}
	}
	said, err := s.Send(http.MethodPost, "/v3/auth/user/login", url.Values{"username": {User}, "password": {Password}})
	if err != nil {
		return err
	}
	var session struct{ AccessToken string }
	err = json.Unmarshal(said, &session)
	s.Token = session.AccessToken
	return err
}

// Kill ends the server at once, as kill -9 does. It keeps its data.
func (s *Server) Kill() {
	if s.command != nil {
		_ = s.command.Process.Kill()
		_ = s.command.Wait() // returns an error, because the process was killed
		s.command = nil
	}
}

// Send sends a request as the administrator, with the form as its query or body,
// and returns the body of the answer.
func (s *Server) Send(method, path string, form url.Values) ([]byte, error) {
	target, body := s.Address()+path, ""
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
	request.Header.Set("Authorization", "Bearer "+s.Token)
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
