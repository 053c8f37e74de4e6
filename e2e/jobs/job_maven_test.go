//go:build linux

package jobs_test

import (
	"crypto/sha1"
	"fmt"
	"strings"
)

// mavenScript loads the package as an extension, which needs none of Maven's plugins.
const mavenScript = `echo "<settings><mirrors><mirror><id>edge${PASSWORD:+-login}</id><mirrorOf>*</mirrorOf><url>$URL</url></mirror></mirrors>
<servers><server><id>edge-login</id><username>any</username><password>$PASSWORD</password></server></servers></settings>" >settings.xml
echo "<project><modelVersion>4.0.0</modelVersion><groupId>a</groupId><artifactId>a</artifactId><version>1</version><packaging>pom</packaging>
<build><extensions><extension><groupId>example</groupId><artifactId>demo</artifactId><version>$VERSION</version></extension>
<extension><groupId>org.codehaus.plexus</groupId><artifactId>plexus-utils</artifactId><version>1.1</version></extension></extensions></build></project>" >pom.xml
MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC" mvn -B --strict-checksums -s settings.xml -gs settings.xml -Dmaven.repo.local=repo validate
unzip -d got repo/example/demo/*/demo-*.jar`

func mavenJobs() []job {
	return []job{{name: "maven", profile: "maven", size: large, publish: publishMaven, clients: []client{{program: "mvn", script: mavenScript}},
		nginx: nginxSetup{immutable: `\.(jar|pom)$`}, stored: formerReleases}}
}

// publishMaven makes a plain folder in Maven's layout.
func publishMaven(o *origin, e edition) {
	for path, text := range mavenFiles(e) {
		o.put(o.url+"/"+path, "", text)
		o.put(o.url+"/"+path+".sha1", "", fmt.Sprintf("%x", sha1.Sum([]byte(text))))
	}
}

func mavenFiles(e edition) map[string]string {
	files := map[string]string{}
	// Maven before 3.9 adds the second one to each extension.
	for _, a := range [][4]string{{"example", "demo", e.version, e.payload}, {"org.codehaus.plexus", "plexus-utils", "1.1", job{}.edition(1).payload}} {
		pom := fmt.Sprintf("<project><modelVersion>4.0.0</modelVersion><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></project>", a[0], a[1], a[2])
		for extension, text := range map[string]string{"pom": pom, "jar": zipped(payloadFile, a[3])} {
			files[fmt.Sprintf("%s/%s/%s/%[2]s-%[3]s.%s", strings.ReplaceAll(a[0], ".", "/"), a[1], a[2], extension)] = text
		}
	}
	return files
}
