package clients_test

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A download is one package that one client installs by a recipe of the manual.
type download struct {
	name, recipe string
	tool
	filler     *tool // installs while the origin works; nil: the same client
	publish    func(x *index, payload string)
	size       int    // of the payload; 0: small
	login      string // as of index
	realmLogin string
	route      route
	cookie     string

	index   *index
	payload string
}

// A route is how a client chooses its mirror. All but the first share one port.
type route int

const (
	byPort   route = iota
	byOrigin       // in containerd's ns, or in a request to a proxy
	byHost         // which is localhost, so only one download can take it
	byPrefix
)

// A tool is a real client.
type tool struct {
	program string // on the PATH, or with a slash below the folder of scripts/install-*
	script  string // gets the variables of [download.run], and leaves the file payload
}

const (
	small = 9_000
	large = 4_800_000  // becomes a file
	huge  = 20_000_000 // has three parts for boto3
)

const (
	password   = "of-the-index"
	nodesToken = "a-token-of-the-nodes-that-is-long-enough"
)

var basicLogin = base64.StdEncoding.EncodeToString([]byte("any:" + password))

const (
	aptScript = `mkdir -p etc/apt/apt.conf.d etc/apt/preferences.d var/lib/apt/lists/partial var/cache/apt/archives/partial
echo "Dir \"$HOME/\"; Dir::State::status \"/dev/null\"; APT::Sandbox::User \"$(id -un)\";" >apt.conf
export APT_CONFIG=$HOME/apt.conf
echo "deb [trusted=yes] $URL SUITE" >etc/apt/sources.list
apt-get update --error-on=any && apt-get download demo && dpkg-deb -x demo_*.deb .`
	mavenScript = `echo "<settings><mirrors><mirror><id>edge${PASSWORD:+-login}</id><mirrorOf>*</mirrorOf><url>$URL</url></mirror></mirrors>
<servers><server><id>edge-login</id><username>any</username><password>$PASSWORD</password></server></servers></settings>" >settings.xml
echo "<project><modelVersion>4.0.0</modelVersion><groupId>a</groupId><artifactId>a</artifactId><version>1</version><packaging>pom</packaging>
<build><extensions><extension><groupId>example</groupId><artifactId>demo</artifactId><version>1.0.0</version></extension></extensions></build></project>" >pom.xml
MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC" mvn -B --strict-checksums -s settings.xml -gs settings.xml -Dmaven.repo.local=repo validate
unzip repo/example/demo/1.0.0/demo-1.0.0.jar`
	npmScript = `echo {} >package.json; [ -z "$PASSWORD" ] || echo "//$HOST/:_authToken=$PASSWORD" >.npmrc
npm install --registry $URL --globalconfig /dev/null --no-audit --no-update-notifier --fetch-retries 0 demo && mv node_modules/demo/payload .`
	pipScript = `PIP_CONFIG_FILE=/dev/null $PROGRAM -m pip install --disable-pip-version-check --retries 0 --target . --index-url $URL/simple/ demo`
	goScript  = `echo module app >go.mod
GOPROXY=$URL GOSUMDB=off GOTOOLCHAIN=local GOFLAGS=-modcacherw GOMODCACHE=$HOME/mod go get demo.example/demo@latest && cp mod/demo.example/demo@*/payload .`
	cargoScript = `mkdir src .cargo; touch src/lib.rs
printf '[package]\nname = "app"\nversion = "1.0.0"\n[dependencies]\ndemo = "1"\n' >Cargo.toml
printf 'registries.edge.index = "sparse+%s/"\nsource.crates-io.replace-with = "edge"\nnet.retry = 0\n' $URL >.cargo/config.toml
RUSTUP_AUTO_INSTALL=0 cargo fetch && cp .cargo/registry/src/*/demo-1.0.0/payload .`
	helmScript   = `$PROGRAM repo add edge $URL && $PROGRAM pull --untar edge/demo && mv demo/payload .`
	skopeoScript = `touch registries.conf
$PROGRAM --insecure-policy --registries-conf registries.conf copy --src-tls-verify=false ${PASSWORD:+--src-creds any:$PASSWORD} docker://$HOST/demo:1.0.0 dir:out
tar xzf out/$(ls -S out | head -1)`
	uvScript    = `UV_DEFAULT_INDEX=$URL/simple/ UV_HTTP_RETRIES=0 $PROGRAM pip install --no-config --no-python-downloads --python "${PROGRAM%uv}python" --target . demo`
	nugetScript = `mkdir app
echo "<configuration><packageSources><clear/><add key='edge' value='$URL/v3/index.json' allowInsecureConnections='true'/></packageSources></configuration>" >nuget.config
echo '<Project Sdk="Microsoft.NET.Sdk"><ItemGroup><PackageReference Include="demo" Version="1.*"/></ItemGroup><PropertyGroup><TargetFramework>net10.0</TargetFramework>
<DisableImplicitFrameworkReferences>true</DisableImplicitFrameworkReferences></PropertyGroup></Project>' >app/app.csproj
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=1 DOTNET_SKIP_WORKLOAD_INTEGRITY_CHECK=1 NUGET_CERT_REVOCATION_MODE=offline
export DOTNET_NOLOGO=1 DOTNET_GENERATE_ASPNET_CERTIFICATE=0 DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 NUGET_ENHANCED_MAX_NETWORK_TRY_COUNT=1
$PROGRAM restore app --configfile nuget.config --disable-build-servers --packages packages && mv packages/demo/1.0.0/payload .`
	hubScript = `export HF_ENDPOINT=$URL HF_HUB_DISABLE_XET=1 HF_HUB_DISABLE_IMPLICIT_TOKEN=1 HF_HUB_DISABLE_TELEMETRY=1 HF_HUB_DISABLE_UPDATE_CHECK=1
$PROGRAM -c 'import huggingface_hub, shutil, sys; shutil.copy(huggingface_hub.hf_hub_download("team/demo", sys.argv[1]), "payload")' `
	boto3Script = `AWS_EC2_METADATA_DISABLED=true $PROGRAM -c 'import boto3, botocore.config, sys
config = botocore.config.Config(signature_version=botocore.UNSIGNED, retries={"max_attempts": 0})
boto3.client("s3", "us-east-1", endpoint_url=sys.argv[1], config=config).download_file("bucket", "payload", "payload")' $URL`
	curlScript  = `curl -fsSLO $URL/releases/v1/payload`
	aria2Script = `$PROGRAM --no-conf --max-tries 1 --max-connection-per-server 4 --min-split-size 1M $URL/releases/v1/payload`

	// An engine gets its own /run, so it starts empty, and meets no socket of the machine's engine. It ends with the script.
	engineScript = `PATH=$ROOT/usr/sbin:$ROOT/usr/bin:$PATH setpriv --pdeathsig KILL unshare --mount --pid --mount-proc --fork --kill-child sh -ec '
mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /opt
await() { until [ -S $1 ]; do kill -0 $!; sleep 0.1; done; }
`
	containerdScript = engineScript + `printf "version = 2\ndisabled_plugins = [\"io.containerd.grpc.v1.cri\"]\n" >config.toml
containerd --config config.toml --root /run/data --state /run/state --address /run/socket --log-level error &
mkdir -p hosts/$ORIGIN; echo "[host.\"$URL\"]" >hosts/$ORIGIN/hosts.toml
await /run/socket
ctr --address /run/socket images pull --snapshotter native ${PASSWORD:+--user any:$PASSWORD} --hosts-dir hosts $ORIGIN/demo:1.0.0 >/dev/null
cp /run/data/*.native/snapshots/*/payload .'`
	dockerScript = engineScript + `echo "{\"deprecated-key-path\": \"/run/key.json\"}" >daemon.json
dockerd --config-file daemon.json --data-root /run/data --exec-root /run/exec --pidfile /run/pid --host unix:///run/socket --log-level error \
	--storage-driver vfs --bridge none --iptables=false --ip-forward=false --exec-opt native.cgroupdriver=cgroupfs --max-download-attempts 1 &
await /run/socket
[ -z "$PASSWORD" ] || echo $PASSWORD | docker --host unix:///run/socket login --username any --password-stdin $HOST
docker --host unix:///run/socket pull $HOST/demo:1.0.0
cp /run/data/vfs/dir/*/payload .'`
)

// downloads returns a package for each client, some with a difficulty, and some that another client has fetched.
func downloads() (all []*download) {
	apt := download{name: "apt", recipe: "apt", publish: (*index).apt, tool: tool{"apt-get", strings.Replace(aptScript, "SUITE", "stable main", 1)}}
	maven := download{name: "maven", recipe: "maven", publish: (*index).maven, tool: tool{"mvn", mavenScript}}
	npm := download{name: "npm", recipe: "npm", publish: (*index).npm, tool: tool{"npm", npmScript}}
	pip := download{name: "pip", recipe: "pip", publish: (*index).pip, tool: tool{"moto/bin/python", pipScript}}
	uv := download{name: "uv", recipe: "pip", publish: (*index).pip, tool: tool{"python-clients/bin/uv", uvScript}}
	skopeo := download{name: "skopeo", recipe: "images", publish: (*index).image, tool: tool{"skopeo/usr/bin/skopeo", skopeoScript}, login: realmsToken}
	containerd := download{name: "containerd", recipe: "images", publish: (*index).image, tool: tool{"docker/usr/bin/ctr", containerdScript}, login: realmsToken, size: large}
	docker := download{name: "docker", recipe: "images", publish: (*index).image, tool: tool{"docker/usr/bin/docker", dockerScript}, login: realmsToken, size: large}
	curl := download{name: "curl", recipe: "downloads", publish: (*index).file, tool: tool{"curl", curlScript}, size: large}
	aria2 := download{name: "aria2", recipe: "downloads", publish: (*index).file, tool: tool{"aria2/usr/bin/aria2c", aria2Script}, size: huge}
	hubConfig := download{name: "hub-config", recipe: "models", publish: (*index).modelConfig, tool: tool{"python-clients/bin/python", hubScript + "config.json"}}
	add := func(d download, suffix string) *download {
		d.name += suffix
		all = append(all, &d)
		return &d
	}
	for _, d := range []download{
		apt, maven, npm, pip, uv, skopeo,
		{name: "go", recipe: "go", publish: (*index).golang, tool: tool{"go", goScript}},
		{name: "cargo", recipe: "cargo", publish: (*index).cargo, tool: tool{"cargo", cargoScript}},
		{name: "cargo-elsewhere", recipe: "cargo", publish: (*index).cargoElsewhere, tool: tool{"cargo", cargoScript}},
		{name: "helm", recipe: "helm", publish: (*index).helm, tool: tool{"helm/bin/helm", helmScript}},
	} {
		add(d, "-small")
		add(d, "-large").size = large
	}
	for _, d := range []download{
		containerd, docker, curl, aria2, hubConfig,
		{name: "nuget", recipe: "nuget", publish: (*index).nuget, tool: tool{"dotnet/lib/dotnet/dotnet", nugetScript}, size: large},
		{name: "hub-weights", recipe: "models", publish: (*index).weights, tool: tool{"python-clients/bin/python", hubScript + "model.safetensors"}, size: huge},
		{name: "boto3", recipe: "downloads", publish: (*index).object, tool: tool{"moto/bin/python", boto3Script}, size: huge},
		{name: "git", recipe: "git", publish: (*index).git, tool: tool{"git", "git clone $URL/demo && mv demo/payload ."}},
	} {
		add(d, "")
	}
	for _, protocol := range [][]download{{pip, uv}, {skopeo, containerd, docker}, {curl, aria2}} {
		for _, d := range protocol {
			for _, first := range protocol {
				if d.name != first.name {
					d.filler, d.size = &first.tool, max(d.size, first.size, large)
					add(d, "-after-"+first.name)
				}
			}
		}
	}
	negotiated := add(uv, "-after-pip-json")
	negotiated.publish, negotiated.filler = (*index).pipJSON, &pip.tool
	flat := add(apt, "-flat")
	flat.publish, flat.script = (*index).flatApt, strings.Replace(aptScript, "SUITE", "./", 1)
	add(npm, "-cookie").cookie = "__cf_bm=1; HttpOnly"
	add(maven, "-login").login = "Basic " + basicLogin
	add(skopeo, "-login").login = "Basic " + basicLogin
	add(npm, "-login").login = "Bearer " + password
	for _, d := range []download{skopeo, containerd, docker} {
		add(d, "-realm").realmLogin = "Basic " + basicLogin
	}
	proxied := add(apt, "-shared")
	proxied.route, proxied.script = byOrigin, strings.NewReplacer("$URL", "http://$ORIGIN", "apt-get", "apt-get -o Acquire::http::Proxy::127.0.0.1=$URL").Replace(apt.script)
	add(containerd, "-shared").route = byOrigin
	add(docker, "-shared").route = byHost
	for _, d := range []download{uv, npm, hubConfig} {
		add(d, "-shared").route = byPrefix
	}
	return all
}

// credential returns the Authorization with which one logs in to the index, or "".
func (d *download) credential() string {
	if d.login == realmsToken {
		return d.realmLogin
	}
	return d.login
}

func (d *download) logsIn() bool { return d.credential() != "" }

// find returns the variables with which the script finds its program.
func (c *tool) find() (env []string, err error) {
	if strings.HasPrefix(c.script, engineScript) && !isolated() {
		return nil, fmt.Errorf("%s runs only with -isolate, because an engine may change the machine's network", c.program)
	}
	name, file, ours := strings.Cut(c.program, "/")
	if !ours {
		path, err := exec.LookPath(name)
		return []string{"PROGRAM=" + path}, err
	}
	root, err := testkit.Find(name)
	libraries, _ := filepath.Glob(root + "/usr/lib/*-linux-gnu*") // an error would be one of the pattern
	return []string{"ROOT=" + root, "PROGRAM=" + filepath.Join(root, file), "LD_LIBRARY_PATH=" + strings.Join(libraries, ":")}, err
}

// prepare starts the index. It reports false if a client is missing. `make clients` needs all
// clients, and `make integration` those that it installs.
func (d *download) prepare(t *testing.T) bool {
	d.filler = cmp.Or(d.filler, &d.tool)
	for _, c := range []*tool{&d.tool, d.filler} {
		if _, err := c.find(); err != nil {
			if isolated() || strings.Contains(c.program, "/") && !*allPackages {
				testkit.Missing(t, err.Error())
			}
			t.Logf("%s is left out: %v", d.name, err)
			return false
		}
	}
	payload := make([]byte, cmp.Or(d.size, small))
	_, _ = rand.NewChaCha8([32]byte{}).Read(payload) // it does not fail
	d.payload, d.index = string(payload), &index{login: d.login, realmLogin: d.realmLogin, cookie: d.cookie}
	d.index.start(t)
	d.publish(d.index, d.payload)
	return true
}

func (d *download) run(t *testing.T, c *tool, host, secret string) {
	switch d.route {
	case byHost:
		host = fmt.Sprint("localhost:", port(t, host))
	case byPrefix:
		host += "/_mirrors/" + d.name
	}
	env, _ := c.find()          // prepare has found it
	home, _ := os.UserHomeDir() // without it, only cargo fails
	env = append(env, "HOST="+host, "URL=http://"+host, "ORIGIN="+strings.TrimPrefix(d.index.url, "http://"),
		"RUSTUP_HOME="+cmp.Or(os.Getenv("RUSTUP_HOME"), filepath.Join(home, ".rustup")))
	if d.logsIn() {
		env = append(env, "PASSWORD="+secret)
	}
	if out := client(t, map[string]string{"script": c.script + "\nsha256sum payload"}, env, "sh", "-e", "script"); !strings.Contains(out, digest(d.payload)) {
		t.Errorf("the package is not the one that was published:\n%s", out)
	}
}
