// The scripts of all sites start Chromium in this way.
import { execSync } from "node:child_process";
import { createRequire } from "node:module";

// launch returns a browser that reaches only these hosts, each at its address.
export function launch(addresses) {
  const rules = Object.entries(addresses).map(([host, address]) => `MAP ${host} ${address}`);
  return createRequire(`${process.env.ROOT}/`)("playwright-core").chromium.launch({
    executablePath: execSync("command -v chromium-headless-shell").toString().trim(),
    args: [`--host-resolver-rules=${rules.join(", ")}, MAP * ~NOTFOUND`, "--ignore-certificate-errors",
      "--disable-site-isolation-trials", "--disable-gpu"], // these spare processes
  });
}
