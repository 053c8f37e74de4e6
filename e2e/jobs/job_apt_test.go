//go:build linux

package jobs_test

import (
	"fmt"
	"strings"
)

const aptScript = `mkdir -p etc/apt/apt.conf.d etc/apt/preferences.d var/lib/apt/lists/partial var/cache/apt/archives/partial
echo "Dir \"$HOME/\"; Dir::State::status \"/dev/null\"; APT::Sandbox::User \"$(id -un)\";" >apt.conf
export APT_CONFIG=$HOME/apt.conf
echo "deb [trusted=yes] $URL stable main" >etc/apt/sources.list
apt-get update --error-on=any; apt-get download demo; dpkg-deb -x demo_*.deb got`

func aptJobs() []job {
	apt := func(oldNew ...string) []client {
		return []client{{program: "apt-get", script: strings.NewReplacer(oldNew...).Replace(aptScript)}}
	}
	j := job{name: "apt", profile: "apt", quick: true, size: large, clients: apt(), nginx: nginxSetup{immutable: `\.deb$`}, stored: formerReleases,
		publish: func(o *origin, e edition) { publishApt(o, e, "/dists/stable/", "main/binary-all/Packages") }}
	return []job{j,
		j.variant("apt-flat", func(j *job) {
			j.size, j.clients = small, apt("stable main", "./")
			j.publish = func(o *origin, e edition) { publishApt(o, e, "/", "Packages") }
		}),
		j.variant("apt-shared", func(j *job) {
			j.size, j.route, j.stored = small, byOrigin, since05
			j.clients = apt("$URL", "http://$ORIGIN", "apt-get", "apt-get -o Acquire::http::Proxy::127.0.0.1=$URL")
		}),
	}
}

func publishApt(o *origin, e edition, folder, list string) {
	control := "Package: demo\nVersion: " + e.version + "\nArchitecture: all\nMaintainer: nobody\nDescription: made up\n"
	deb, path := "!<arch>\n", "pool/demo_"+e.version+".deb"
	for _, m := range [][2]string{{"debian-binary", "2.0\n"}, {"control.tar.gz", tarball("control", control)}, {"data.tar.gz", tarball(payloadFile, e.payload)}} {
		deb += fmt.Sprintf("%-16s%-12d%-6d%-6d%-8d%-10d`\n%s%s", m[0], 0, 0, 0, 644, len(m[1]), m[1], "\n"[:len(m[1])%2])
	}
	packages := fmt.Sprintf("%sFilename: %s\nSize: %d\nSHA256: %s\n", control, path, len(deb), digest(deb))
	o.put(o.url+"/"+path, "", deb)
	o.put(o.url+folder+list, "", packages)
	o.put(o.url+folder+"Release", "", fmt.Sprintf("Suite: stable\nComponents: main\nArchitectures: all\nDate: Sun, 09 Sep 2001 01:46:40 UTC\nSHA256:\n %s %d %s\n",
		digest(packages), len(packages), list))
}
