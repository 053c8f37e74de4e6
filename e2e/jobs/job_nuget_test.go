//go:build linux

package jobs_test

import (
	"fmt"
	"net/http"
)

const nugetScript = `mkdir app
echo "<configuration><packageSources><clear/><add key='edge' value='$URL/v3/index.json' allowInsecureConnections='true'/></packageSources></configuration>" >nuget.config
echo '<Project Sdk="Microsoft.NET.Sdk"><ItemGroup><PackageReference Include="demo" Version="1.*"/></ItemGroup><PropertyGroup><TargetFramework>net10.0</TargetFramework>
<DisableImplicitFrameworkReferences>true</DisableImplicitFrameworkReferences></PropertyGroup></Project>' >app/app.csproj
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=1 DOTNET_SKIP_WORKLOAD_INTEGRITY_CHECK=1 NUGET_CERT_REVOCATION_MODE=offline
export DOTNET_NOLOGO=1 DOTNET_GENERATE_ASPNET_CERTIFICATE=0 DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 NUGET_ENHANCED_MAX_NETWORK_TRY_COUNT=1
$PROGRAM restore app --configfile nuget.config --disable-build-servers --packages packages; mv packages/demo/*/payload got`

// nginxWithoutSignatures hides a resource for which the client demands HTTPS.
const nginxWithoutSignatures = `location = /v3/index.json { proxy_pass ORIGIN; ` + nginxLinks + ` sub_filter RepositorySignatures Hidden; }`

func nugetJobs() []job {
	return []job{{name: "nuget", profile: "nuget", asPrinted: true, size: large, publish: publishNuGet, clients: []client{{program: "dotnet/lib/dotnet/dotnet", script: nugetScript}},
		nginx: nginxSetup{immutable: `\.nupkg$`, links: true, server: nginxWithoutSignatures}, stored: since05}}
}

// publishNuGet follows the service index of the public feed, which lists its certificates. That feed has sent
// its lists of versions with no-store.
func publishNuGet(o *origin, e edition) {
	resources := fmt.Sprintf(`{"@id": "%s/flat/", "@type": "PackageBaseAddress/3.0.0"}`, o.url)
	if !o.lenient {
		for _, version := range []string{"4.7.0", "5.0.0"} {
			url := o.url + "/v3-index/repository-signatures/" + version + "/index.json"
			resources += fmt.Sprintf(`, {"@id": %q, "@type": "RepositorySignatures/%s"}`, url, version)
			o.put(url, "application/json", fmt.Sprintf(`{"allRepositorySigned": false, "signingCertificates": [{"contentUrl": "%s/a.crt"}]}`, o.url))
		}
		o.headers.Store("/flat/demo/index.json", http.Header{"Cache-Control": {"no-store"}})
	}
	o.put(o.url+"/v3/index.json", "application/json", `{"version": "3.0.0", "resources": [`+resources+`]}`)
	o.put(o.url+"/flat/demo/index.json", "application/json", fmt.Sprintf(`{"versions": [%q]}`, e.version))
	o.put(fmt.Sprintf("%s/flat/demo/%s/demo.%[2]s.nupkg", o.url, e.version), "", zipped(payloadFile, e.payload, "demo.nuspec",
		"<package><metadata><id>demo</id><version>"+e.version+"</version><authors>nobody</authors><description>made up</description></metadata></package>"))
}
