package kubernetestest

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// AdminToken is the token of a user who may do everything in a Cluster.
const AdminToken = "admin-token"

// startLimit is how long a program may take to start. Alone, the API server takes
// five seconds.
const startLimit = 3 * time.Minute

// A Cluster is a real API server with its etcd. It has neither nodes nor
// controllers, so nobody makes EndpointSlices but its users.
type Cluster struct {
	programs string
	home     string // the folder of its data and logs
	ports    []string
	client   http.Client
	api      *exec.Cmd // nil: it was killed
	etcd     *exec.Cmd // nil: it was killed
}

// Open starts the programs in a directory, which scripts/install/kubernetes
// fills. users are the names of users without rights. The token of ann is
// ann-token.
func Open(programs string, users ...string) (*Cluster, error) {
	home, err := os.MkdirTemp("", "kubernetes")
	if err != nil {
		return nil, err
	}
	c := &Cluster{programs: programs, home: home}
	c.client = http.Client{Timeout: time.Minute, Transport: &http.Transport{
		ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // the certificate does not exist yet
	}}
	tokens := AdminToken + ",admin,1,system:masters\n"
	for i, user := range users {
		tokens += fmt.Sprintf("%s-token,%s,%d\n", user, user, i+2)
	}
	err = os.WriteFile(c.path("tokens.csv"), []byte(tokens), 0o600)
	if err == nil {
		err = c.writeKey()
	}
	if err == nil {
		c.ports, err = registrytest.FreePorts(3)
	}
	if err == nil {
		err = errors.Join(c.StartStore(), c.StartAPI())
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Cluster) path(name string) string { return filepath.Join(c.home, name) }

// writeKey makes the key that signs the tokens of service accounts.
func (c *Cluster) writeKey() error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
	return os.WriteFile(c.path("accounts.key"), text, 0o600)
}

// Address returns the base URL of the API.
func (c *Cluster) Address() string { return "https://127.0.0.1:" + c.ports[0] }

// Port returns the port of the API.
func (c *Cluster) Port() string { return c.ports[0] }

// CA returns the file with the authority of the API's certificate.
func (c *Cluster) CA() string { return c.path("certs/apiserver.crt") }

// StoreAddress returns the base URL of etcd.
func (c *Cluster) StoreAddress() string { return "http://127.0.0.1:" + c.ports[1] }

// StartStore starts etcd with the data that it has, and waits until it answers.
// What it has written survives its end, though not that of the machine.
func (c *Cluster) StartStore() (err error) {
	peers := "http://127.0.0.1:" + c.ports[2]
	c.etcd, err = c.start("etcd", "--unsafe-no-fsync", "--data-dir="+c.path("data"), "--listen-client-urls="+c.StoreAddress(), "--advertise-client-urls="+c.StoreAddress(),
		"--listen-peer-urls="+peers, "--initial-advertise-peer-urls="+peers, "--initial-cluster=default="+peers)
	if err != nil {
		return err
	}
	return c.await("etcd", c.StoreAddress()+"/health")
}

// StartAPI starts the API server, and waits until it is ready.
func (c *Cluster) StartAPI() (err error) {
	c.api, err = c.start("kube-apiserver", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--secure-port="+c.ports[0],
		"--etcd-servers="+c.StoreAddress(), "--cert-dir="+c.path("certs"), "--token-auth-file="+c.path("tokens.csv"),
		"--authorization-mode=RBAC", "--disable-admission-plugins=ServiceAccount", "--endpoint-reconciler-type=none",
		"--service-cluster-ip-range=10.0.0.0/16", "--service-account-issuer=https://127.0.0.1",
		"--service-account-key-file="+c.path("accounts.key"), "--service-account-signing-key-file="+c.path("accounts.key"))
	if err != nil {
		return err
	}
	return c.await("kube-apiserver", c.Address()+"/readyz")
}

func (c *Cluster) start(program string, args ...string) (*exec.Cmd, error) {
	log, err := os.OpenFile(c.path(program+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	command := exec.Command(filepath.Join(c.programs, program), args...)
	command.Dir, command.Stdout, command.Stderr = c.home, log, log
	return command, command.Start()
}

func (c *Cluster) await(program, url string) error {
	ctx, cancel := context.WithTimeout(context.Background(), startLimit)
	defer cancel()
	for {
		_, err := c.send(ctx, http.MethodGet, url, nil)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			text, _ := os.ReadFile(c.path(program + ".log")) // the error says enough without it
			return fmt.Errorf("%s does not start: %w\n%s", program, err, text[max(0, len(text)-3000):])
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// KillAPI ends the API server at once, as kill -9 does.
func (c *Cluster) KillAPI() { kill(&c.api) }

// KillStore ends etcd in the same way. It keeps its data.
func (c *Cluster) KillStore() { kill(&c.etcd) }

func kill(program **exec.Cmd) {
	if p := *program; p != nil && p.Process != nil {
		_ = p.Process.Kill()
		_ = p.Wait() // returns an error, because the process was killed
	}
	*program = nil
}

// Rest closes the connections that Do has left open.
func (c *Cluster) Rest() { c.client.CloseIdleConnections() }

// Close kills both programs, and removes their data.
func (c *Cluster) Close() {
	c.KillAPI()
	c.KillStore()
	c.Rest()
	_ = os.RemoveAll(c.home)
}

// Do sends a request to the API as the administrator, with body as JSON unless it
// is nil. It returns the body of the answer.
func (c *Cluster) Do(method, path string, body any) ([]byte, error) {
	var data []byte
	if body != nil {
		var err error
		if data, err = json.Marshal(body); err != nil {
			return nil, err
		}
	}
	return c.send(context.Background(), method, c.Address()+path, data)
}

func (c *Cluster) send(ctx context.Context, method, url string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(url, c.Address()) {
		request.Header.Set("Authorization", "Bearer "+AdminToken)
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := c.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= 300 {
		err = &StatusError{response.StatusCode, fmt.Sprintf("%s %s: %s: %s", method, url, response.Status, text)}
	}
	return text, err
}

// A StatusError is an answer of the API that is no success.
type StatusError struct {
	Status int
	text   string
}

func (e *StatusError) Error() string { return e.text }
