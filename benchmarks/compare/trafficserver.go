package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/registry/registrytest"
)

var trafficServer = unpacked{"trafficserver", "usr/bin/traffic_server"}

const trafficServerName = "Traffic Server"

// trafficServerRecords give Traffic Server one thread of each kind, which is right for one core. It logs and
// counts nothing, adds no headers, and seldom wakes while it waits for its turn. Its directory has room for
// a store full of small answers. With the default backlog, it would leave a part of the misses unstored.
const trafficServerRecords = `admin.user_id STRING #-1
crash_log_helper STRING NULL
dns.resolv_conf STRING NULL
dns.nameservers STRING 127.0.0.1
exec_thread.autoconfig INT 0
exec_thread.limit INT 1
exec_thread.affinity INT 0
accept_threads INT 0
task_threads INT 1
net.connections_throttle INT 4000
net.poll_timeout INT 100
thread.max_heartbeat_mseconds INT 1000
log.logging_enabled INT 0
diags.output.error STRING E
diags.output.warning STRING E
http.enable_http_stats INT 0
http.insert_request_via_str INT 0
http.insert_client_ip INT 0
http.insert_squid_x_forwarded_for INT 0
http.response_server_enabled INT 0
http.keep_alive_no_activity_timeout_in INT 600
http.keep_alive_no_activity_timeout_out INT 600
http.wait_for_cache INT 2
http.cache.cache_responses_to_cookies INT 1
cache.threads_per_disk INT 1
cache.min_average_object_size INT 1024
cache.agg_write_backlog INT 67108864
ssl.server.TLSv1_3.cipher_suites STRING TLS_AES_128_GCM_SHA256
body_factory.template_sets_dir STRING %s/etc/body_factory
cache.ram_cache.size INT %dM
http.server_ports STRING %s:ip-in=127.0.0.1`

// A request that passes has the cache switched off, which costs less than a lookup that finds nothing.
const (
	trafficServerRemap = `map ` + passedPath + ` http://%[1]s` + passedPath + ` @plugin=conf_remap.so @pparam=proxy.config.http.cache.http=0
map / http://%[1]s/ @plugin=header_rewrite.so @pparam=sessions.config
`
	trafficServerSessions = `cond %{REMAP_PSEUDO_HOOK} [AND]
cond %{CLIENT-HEADER:Cookie} "/^(?!` + ignoredCookies + `$)/"
set-config proxy.config.http.cache.http 0
`
	trafficServerLayout = `{prefix: "%[1]s/usr", exec_prefix: "%[1]s/usr", bindir: "%[1]s/usr/bin", sbindir: "%[1]s/usr/sbin", includedir: "%[1]s/usr/include",
  libdir: "%[1]s/usr/lib/trafficserver", libexecdir: "%[1]s/usr/lib/trafficserver/modules", sysconfdir: "%[2]s/etc",
  datadir: %[2]q, localstatedir: %[2]q, runtimedir: %[2]q, logdir: %[2]q, cachedir: %[2]q}
`
)

// startTrafficServer is a cachingPeer.
func startTrafficServer(ctx context.Context, b *bench, origin string, size room, c *certificate) (*process, string, error) {
	root, command, err := trafficServer.find()
	if err != nil {
		return nil, "", err
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, "", err
	}
	if err := os.CopyFS(filepath.Join(b.dir, "etc"), os.DirFS(filepath.Join(root, "etc/trafficserver"))); err != nil {
		return nil, "", err
	}
	files := map[string]string{
		"runroot.yaml":        fmt.Sprintf(trafficServerLayout, root, b.dir),
		"etc/storage.config":  fmt.Sprintf("%s %dM\n", b.dir, size.store),
		"etc/remap.config":    fmt.Sprintf(trafficServerRemap, origin),
		"etc/sessions.config": trafficServerSessions,
	}
	port := ports[0]
	if c != nil {
		port += ":ssl"
		files["etc/ssl_multicert.config"] = fmt.Sprintf("dest_ip=* ssl_cert_name=%s ssl_key_name=%s\n", c.file, c.keyFile)
	}
	for record := range strings.SplitSeq(fmt.Sprintf(trafficServerRecords, b.dir, size.memory, port), "\n") {
		files["etc/records.config"] += "CONFIG proxy.config." + record + "\n"
	}
	for name, text := range files {
		if _, err := b.write(name, text); err != nil {
			return nil, "", err
		}
	}
	address := "127.0.0.1:" + ports[0]
	server, err := b.start(ctx, accepts(address), "env", append(command, "--run-root="+filepath.Join(b.dir, "runroot.yaml"))...)
	if err != nil {
		return nil, "", err
	}
	// Traffic Server binds its threads to all cores of the machine, whichever it was given.
	return server, address, pin(server.cmd.Process.Pid, b.cores.server)
}
