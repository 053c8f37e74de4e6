//go:build linux

package jobs_test

import (
	"fmt"
	"path"
	"strings"
)

// giteaJobs has each kind with each holder of the login. The three of a kind take turns at the three
// shapes, so that each pair of kind, login and shape occurs, at a third of the nodes.
func giteaJobs(g *gitea) (all []job) {
	for k, kind := range []job{giteaNpm(), giteaPip(), giteaGo(), giteaHelm(), giteaCargo(), giteaMaven(), giteaImages(), giteaGit(), giteaAPI()} {
		for h, suffix := range []string{nobody: "", theNode: "-node-login", eachClient: "-own-login"} {
			j := kind
			j.name, j.holder, j.serve, j.publish = "gitea-"+j.profile+suffix, holder(h), g.serve, j.writer.release
			j.asPrinted, j.direct = true, j.holder != theNode
			if !*matrix {
				j.onlyShape = []string{"node", "member", "leaf"}[(k+h)%3]
			}
			if j.holder != eachClient {
				j.stored = nil // no release has kept Gitea's files for anybody else
			} else if j.realm == "" {
				j.nginx.server += nginxChallenge
			}
			switch j.name {
			case "gitea-api":
				// An API may hand out a secret to each caller, so only its operator can say that it does not.
				j.flags = []string{"--set", "registries.origin.ignore_private=true"}
			case "gitea-maven-own-login":
				// Maven asks for the list, three POMs and three jars without its login first. nginx refuses every
				// such request itself, and so would also refuse a public package. A node asks once for each URL.
				j.extraCalls = 7
			}
			all = append(all, j)
		}
	}
	return all
}

// team returns a job whose client installs the newest version by its name, and the first one by the writer's lock.
func team(profile, immutable string, w writer, install string) job {
	return job{profile: profile, writer: &w, nginx: nginxSetup{immutable: immutable, links: true},
		clients: []client{{program: w.program, script: w.setup + "\n" + install, reads: always(payloadFile, lockedFile)}}}
}

func giteaNpm() job {
	j := team("npm", `\.tgz$`, writer{program: "npm",
		setup: `index=api/packages/$TEAM/npm
printf '%s\n' registry=$URL/$index/ audit=false update-notifier=false fetch-retries=0 ${PASSWORD:+//$HOST/$index/:_authToken=$PASSWORD} >~/.npmrc
export npm_config_globalconfig=/dev/null`,
		files: func(e edition) map[string]string {
			pack := func(version string) string {
				return tarball("package/package.json", fmt.Sprintf(`{"name": "demo", "version": %q, "bin": {"demo": "demo.sh"}}`, version),
					"package/demo.sh", "#!/bin/sh\ncat $(dirname $(realpath $0))/payload", "package/payload", e.payload)
			}
			return map[string]string{"demo.tgz": pack(e.version), "beta.tgz": pack("2.0.0-beta")}
		},
		publish: `npm publish ./demo.tgz`,
		lock:    `echo {} >package.json; npm install --package-lock-only --prefer-online demo; grep -q $HOST package-lock.json`,
		amend: `list() { look -f $MIRROR/$index/demo; }
npm publish --tag next ./beta.tgz; shows 2.0.0-beta list
npm dist-tag add demo@1.0.1 stable; shows stable list
npm dist-tag rm demo stable; lacks stable list
npm unpublish demo@2.0.0-beta; lacks 2.0.0-beta list`,
	}, `cp $KEPT/package*.json .; npm ci --replace-registry-host=always; cp node_modules/demo/payload got/locked
npm install --global --prefix tools demo; tools/bin/demo >got/payload`)
	j.stored = since06
	return j
}

func giteaPip() job {
	return team("pip", `\.whl$`, writer{program: "python-clients/bin/uv",
		setup: `PATH=$ROOT/bin:$PATH index=api/packages/$TEAM/pypi
[ -z "$PASSWORD" ] || echo "machine ${HOST%:*} login any password $PASSWORD" >~/.netrc
export UV_DEFAULT_INDEX=http://$HOST/$index/simple/ UV_HTTP_RETRIES=0 UV_NO_CONFIG=1 UV_PYTHON_DOWNLOADS=never PIP_CONFIG_FILE=/dev/null`,
		files: func(e edition) map[string]string {
			name, wheel, _ := wheelOf(e)
			return map[string]string{name: wheel, "pyproject.toml": "[project]\nname = 'app'\nversion = '1'\nrequires-python = '>=3.8'\ndependencies = ['demo']\n"}
		},
		publish: `uv publish --publish-url $URL/$index --username any --password $PASSWORD demo-$VERSION-*.whl`,
		lock:    `uv lock --python $ROOT/bin/python; grep -q $HOST uv.lock`,
	}, `cp $KEPT/pyproject.toml $KEPT/uv.lock .
uv venv --python $ROOT/bin/python && uv export --frozen | uv pip sync -; cp .venv/lib/*/site-packages/payload got/locked
pip install --disable-pip-version-check --retries 0 --target got --index-url $UV_DEFAULT_INDEX demo`)
}

// giteaGo uploads with curl, because go cannot. With -n, go fetches all that a build needs, and compiles nothing.
func giteaGo() job {
	j := team("go", `\.(zip|mod)$`, writer{program: "go",
		setup: `[ -z "$PASSWORD" ] || echo "machine ${URL#*//} login any password $PASSWORD" >~/.netrc
export GOPROXY=$URL/api/packages/$TEAM/go GOSUMDB=off GOTOOLCHAIN=local GOFLAGS=-modcacherw GOMODCACHE=$HOME/mod CGO_ENABLED=0
go telemetry off`,
		files: func(e edition) map[string]string {
			return map[string]string{"demo.zip": zipped(moduleFiles(e)...),
				"go.mod": "module app\ngo 1.21\nrequire demo.example/demo v1.0.1\n", "go.sum": moduleSums(job{}.edition(1))}
		},
		publish: `send -T demo.zip $GOPROXY/upload`,
	}, `cp $KEPT/go.* .; go mod download; cp mod/demo.example/demo@v1.0.1/payload got/locked
go install -n demo.example/demo@latest 2>plan || { tail plan; exit 1; }; cp $(ls mod/demo.example/demo@*/payload | tail -1) got`)
	j.clients[0].needsTLS = true
	return j
}

// giteaHelm uploads with curl, because Helm itself pushes only to registries of images.
func giteaHelm() job {
	const add = "helm repo add edge $index ${PASSWORD:+--username any --password $PASSWORD}\n"
	return team("helm", `\.tgz$`, writer{program: "helm/bin/helm",
		setup:   `PATH=$ROOT/bin:$PATH index=$URL/api/packages/$TEAM/helm`,
		files:   func(e edition) map[string]string { return map[string]string{"demo.tgz": chartOf(e)} },
		publish: `send -X POST -T demo.tgz $index/api/charts`,
		lock: add + `echo "{apiVersion: v2, name: app, version: 1.0.0, dependencies: [{name: demo, version: 1.x, repository: '$index'}]}" >Chart.yaml
helm dependency update`,
	}, add+`cp $KEPT/Chart.lock .
awk '/ name:/ {name = $NF} / version:/ {print "edge/" name, "--version", $NF}' Chart.lock | xargs -L1 helm pull --untar --untardir charts
cp charts/demo/payload got/locked; helm pull --untar edge/demo; mv demo/payload got`)
}

func giteaCargo() job {
	return team("cargo", `/download$`, writer{program: "cargo",
		setup: `index=api/packages/$TEAM/cargo
export RUSTUP_AUTO_INSTALL=0 CARGO_NET_RETRY=0 CARGO_REGISTRY_GLOBAL_CREDENTIAL_PROVIDERS=cargo:token
export CARGO_REGISTRIES_TEAM_INDEX=sparse+http://${ORIGIN:-$HOST}/$index/ CARGO_REGISTRIES_TEAM_TOKEN="Bearer $PASSWORD"`,
		files: func(e edition) map[string]string {
			return map[string]string{"demo/Cargo.toml": fmt.Sprintf("[package]\nname = 'demo'\nversion = %q\n", e.version),
				"demo/payload": e.payload, "demo/src/lib.rs": "", "demo/src/main.rs": "fn main() {}", "app/src/lib.rs": "",
				"app/Cargo.toml": "[package]\nname = 'app'\nversion = '1.0.0'\n[dependencies]\ndemo = {version = '1', registry = 'team'}\n"}
		},
		publish: `(cd demo; cargo publish --no-verify --registry team)`,
		lock:    `cd app; cargo generate-lockfile; grep -q $HOST Cargo.lock`,
		amend: `cargo yank --registry team demo@1.0.1; shows '"yanked":true' look -f $MIRROR/$index/de/mo/demo
cargo yank --registry team --undo demo@1.0.1; lacks '"yanked":true' look -f $MIRROR/$index/de/mo/demo`,
	}, `cp -r $KEPT/app .; mkdir .cargo
export CARGO_REGISTRIES_EDGE_INDEX=sparse+$URL/$index/ CARGO_REGISTRIES_EDGE_TOKEN="Bearer $PASSWORD"
echo "source.team = {registry = '$CARGO_REGISTRIES_TEAM_INDEX', replace-with = 'edge'}" >.cargo/config.toml
(cd app; cargo fetch --locked); cp .cargo/registry/src/*/demo-1.0.1/payload got/locked
cargo install --debug --registry edge demo; cp $(ls .cargo/registry/src/*/demo-*/payload | tail -1) got`)
}

// giteaMaven uploads with curl, because Maven deploys only with a plugin from outside. It has no lock file: the
// extension has a range of versions, and the library that Maven loads with it has a fixed one.
func giteaMaven() job {
	j := team("maven", `\.(jar|pom)(\.sha1)?$`, writer{program: "mvn",
		setup: `index=$URL/api/packages/$TEAM/maven
deploy() { for file in $1/*; do send -T $file $index/$file; sha1sum <$file | head -c 40 | send -T - $index/$file.sha1; done; }`,
		files:   mavenFiles,
		create:  `deploy org/codehaus/plexus/plexus-utils/1.1`,
		publish: `deploy example/demo/$VERSION`,
	}, `URL=$index VERSION='[1,2)'
`+mavenScript+`; unzip -p repo/org/codehaus/plexus/plexus-utils/1.1/*.jar >got/locked`)
	j.stored = since06
	return j
}

func giteaImages() job {
	j := team("images", "/sha256:", writer{program: "skopeo/usr/bin/skopeo",
		setup: `touch registries.conf; image=docker://$HOST/$TEAM/demo
skopeo() { $PROGRAM --insecure-policy --registries-conf registries.conf "$@"; }
push() { skopeo copy -q --all --dest-tls-verify=false --dest-creds any:$PASSWORD --digestfile digest oci:layout $image:$1; }`,
		files:   imageLayout,
		publish: `push latest`,
		lock:    `push first; mv digest pinned`,
		amend: `tags() { skopeo list-tags --tls-verify=false ${READER:+--creds any:$READER} docker://$MIRROR/$TEAM/scratch; }
image=docker://$HOST/$TEAM/scratch; push one; shows one tags; push two; shows two tags
skopeo delete --tls-verify=false --creds any:$PASSWORD $image:two; lacks two tags`,
	}, `pull() { skopeo copy -q --src-tls-verify=false ${PASSWORD:+--src-creds any:$PASSWORD} $image$1 dir:$2; tar xzOf $2/$(ls -S $2 | head -1) >got/$2; }
pull @$(cat $KEPT/pinned) locked
skopeo list-tags --tls-verify=false ${PASSWORD:+--creds any:$PASSWORD} $image | grep latest; pull :latest payload`)
	j.nginx.key = "$args" // the list of tags has pages
	j.realm, j.nginx.links, j.nginx.server = "https://index.example/v2/token", false, nginxForImages+nginxForRealms
	return j
}

// imageLayout returns the files of an OCI image layout.
func imageLayout(e edition) map[string]string {
	files := map[string]string{"layout/oci-layout": `{"imageLayoutVersion": "1.0.0"}`}
	for _, p := range imageParts(e) {
		if sum, ok := strings.CutPrefix(path.Base(p.path), "sha256:"); ok {
			files["layout/blobs/sha256/"+sum] = p.text
		} else {
			files["layout/index.json"] = fmt.Sprintf(`{"schemaVersion": 2, "manifests": [{"mediaType": %q, "size": %d, "digest": "sha256:%s"}]}`, p.mediaType, len(p.text), digest(p.text))
		}
	}
	return files
}

// giteaGit has the payload in LFS. Its lock is a commit, which the client fetches as CI does.
func giteaGit() job {
	j := team("git", "/lfs/objects/[0-9a-f]+$", writer{program: "git-lfs/bin/git-lfs",
		setup: `mkdir ~/bin; ln -s $PROGRAM ~/bin; PATH=~/bin:$PATH remote=http://${PASSWORD:+any:$PASSWORD@}$HOST/$TEAM/demo.git
printf '[user]\nname = a\nemail = a@team.example\n[filter "lfs"]\nprocess = git-lfs filter-process\nrequired\n[lfs "transfer"]\nmaxretries = 1\n' >~/.gitconfig`,
		create:  `api POST orgs/$TEAM/repos '{"name": "demo"}'; git init -q -b main; git remote add origin $remote; git lfs track payload`,
		publish: `git remote set-url origin $remote; git add .gitattributes payload; git commit -qm next; git push -q origin main`,
		lock:    `git rev-parse HEAD >pinned`,
		amend: `refs() { git ls-remote http://${READER:+any:$READER@}$MIRROR/$TEAM/demo.git; }
git push -q origin main:refs/heads/draft main:refs/tags/v1; shows draft refs; shows tags/v1 refs
git push -q origin :draft +main~:refs/tags/v1; lacks draft refs; shows "$(cat pinned).*tags/v1" refs
git lfs lock payload; shows payload git lfs locks; git lfs unlock payload; lacks payload git lfs locks`,
		last: `git push -q origin $(git commit-tree -p main -m topic main:):refs/heads/topic`,
	}, `git clone -q $remote; mv demo/payload got
git init -q ci; cd ci; git remote add origin $remote; git fetch -q --depth 1 origin $(cat $KEPT/pinned); git checkout -q FETCH_HEAD; mv payload ../got/locked`)
	j.nginx.key, j.nginx.server = nginxForGit.key, nginxForGit.server
	return j
}

// giteaAPI reads a repository, and follows the URL in its body to the issues, and their header Link to the next page.
func giteaAPI() job {
	j := team("api", "", writer{program: "curl",
		setup:  `repo=repos/$TEAM/demo`,
		create: `api POST orgs/$TEAM/repos '{"name": "demo"}'; for n in 1 2; do api POST $repo/issues '{"title": "new"}'; done`,
		publish: `api PATCH $repo "{\"description\": \"repository $VERSION\"}"
for n in 1 2; do api PATCH $repo/issues/$n "{\"title\": \"issue-$n $VERSION\"}"; done`,
		amend: `get() { look -f $MIRROR/api/v1/$repo/$1; }
lacks mistake get issues; api POST $repo/issues '{"title": "mistake"}'; shows mistake get issues
api DELETE $repo/issues/3; lacks mistake get issues
lacks cached get topics; api PUT $repo/topics/cached; shows cached get topics`,
	}, `get() { curl -fsS -m 15 --remove-on-error ${PASSWORD:+-H "Authorization: Bearer $PASSWORD"} -D head -o got/$1 "$2"; }
get repository $URL/api/v1/$repo
get issue-2 "$(sed 's/.*"url":"\([^"]*\).*/\1/' got/repository)/issues?limit=1"
get issue-1 "$(sed -n 's/^link:.*<\([^>]*\)>; rel="next".*/\1/ip' head)"`)
	j.clients[0].reads, j.nginx, j.settings = always("repository", "issue-1", "issue-2"), nginxForAPIs, apiSettings
	j.shows = func(text, read string, version int, _ stage) bool {
		return strings.Contains(text, read+" "+versionName(version))
	}
	return j
}
