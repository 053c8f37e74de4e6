// Package eureka runs a real Eureka for tests.
package eureka

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A Server is one process of Eureka. It keeps nothing on the disk.
type Server struct {
	URL string // the base of its API

	t       testing.TB
	process *testkit.Process
}

// Start starts a server at an address, with more properties than those of the example's file.
func Start(t testing.TB, address string, more ...string) *Server {
	t.Helper()
	jars := testkit.Installed(t, "eureka")
	java, err := exec.LookPath("java")
	if err != nil {
		testkit.Missing(t, "no real Eureka: no Java is installed (Debian package default-jre-headless)")
	}
	properties := testkit.InRepository(t, "wasm-examples/eureka/server/application.properties")
	if _, err := os.ReadFile(properties); err != nil { // go test remembers results by what the test itself opened
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(address) // the server refuses a wrong one
	args := append([]string{"-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", filepath.Join(jars, "*"),
		"org.springframework.boot.SpringApplication", "--spring.config.location=file:" + properties, "--server.port=" + port}, more...)
	s := &Server{URL: "http://" + address + "/eureka", t: t, process: testkit.NewProcess(t, java, args...)}
	s.Restart()
	return s
}

// Restart starts the server anew, without its applications, and waits until it serves.
func (s *Server) Restart() {
	s.t.Helper()
	const patience = 5 * time.Minute // Spring takes many seconds of a processor, which other tests share
	s.process.Kill()
	s.process.Start()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		_, err := s.Do(http.MethodGet, "/apps", "")
		if err == nil {
			return
		}
		if !s.process.Running() || time.Since(began) > patience {
			s.t.Fatalf("Eureka does not serve: %v", err)
		}
	}
}

// Stop kills the server.
func (s *Server) Stop() { s.process.Kill() }

var client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}

// Do sends a request of a client or an operator, and returns the answer.
func (s *Server) Do(method, path, body string) (string, error) {
	request, err := http.NewRequest(method, s.URL+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Accept", "application/json")
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return string(text), err
}

// Register adds an instance to an application, or replaces the one with that ID.
func (s *Server) Register(app, id, host, address string, port int) error {
	_, err := s.Do(http.MethodPost, "/apps/"+app, fmt.Sprintf(`{"instance":{"instanceId":%q,"hostName":%q,"app":%q,"ipAddr":%q,"status":"UP",
		"port":{"$":%d,"@enabled":"true"},"securePort":{"$":443,"@enabled":"false"},"vipAddress":"v","homePageUrl":"http://%s:%d/",
		"dataCenterInfo":{"@class":"com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo","name":"MyOwn"},"metadata":{"zone":"eu-1a"},
		"leaseInfo":{"durationInSecs":3600,"renewalIntervalInSecs":3600}}}`, id, host, app, address, port, host, port))
	return err
}
