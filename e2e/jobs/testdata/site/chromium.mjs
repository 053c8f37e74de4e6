// The scripts of all sites start Chromium in this way, and follow links in this way.
import { execSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";

const { ROOT, KEPT } = process.env;

// addressOf returns a person's own address on the loopback, which lasts from run to run. Without a name, it is a new one.
function addressOf(name = crypto.randomUUID()) {
  const known = readFileSync(`${KEPT}/people`, { encoding: "utf8", flag: "a+" }).split("\n");
  if (!known.includes(name)) appendFileSync(`${KEPT}/people`, `${name}\n`);
  return `127.0.1.${1 + (known.includes(name) ? known.indexOf(name) : known.length - 1)}`;
}

// startProxy returns the URL of a SOCKS proxy that connects from an address, since Chromium cannot choose its own.
// Unlike a proxy for HTTP, it leaves each request as the browser would send it directly.
async function startProxy(localAddress, hosts) {
  const proxy = createServer({ noDelay: true }, (client) => {
    client.on("error", () => {}); // a browser that closes resets its connections
    client.once("data", () => {
      client.write(Buffer.from([5, 0])); // no login
      client.once("data", (request) => {
        const [host, port] = hosts[request.toString("latin1", 5, 5 + request[4])]?.split(":") ?? [];
        if (!host) return client.destroy();
        client.write(Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0])); // connected
        pipeline(client, connect({ host, port, localAddress, noDelay: true }), client, () => {});
      });
    });
  }).listen(0, "127.0.0.1").unref();
  await once(proxy, "listening");
  return `socks5://127.0.0.1:${proxy.address().port}`;
}

// launch returns a browser that reaches only these hosts, each at its address.
export async function launch(hosts) {
  const browser = await createRequire(`${ROOT}/`)("playwright-core").chromium.launch({
    executablePath: execSync("command -v chromium-headless-shell").toString().trim(),
    args: ["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--ignore-certificate-errors",
      "--disable-site-isolation-trials", "--disable-gpu"], // these spare processes
  });
  return {
    // newPerson returns a context with an empty cache, whose connections come from the address of that name.
    async newPerson(name, options) {
      const server = await startProxy(addressOf(name), hosts);
      const context = await browser.newContext({ viewport: { width: 400, height: 300 }, proxy: { server }, ...options });
      context.setDefaultTimeout(90_000);
      return context;
    },
    close: () => browser.close(),
  };
}

// findLink returns a link to a URL. If the tab's page has none, the person goes back to the page before it.
export async function findLink(tab, url) {
  const find = async () => (await tab.evaluateHandle((url) => [...document.links].find(({ href }) => href === url), url)).asElement();
  const link = await find() ?? await tab.goBack({ waitUntil: "domcontentloaded" }).then(find);
  if (!link) throw new Error(`${tab.url()} has no link to ${url}`);
  return link;
}

// click leaves the mouse alone, because some frameworks would fetch each link that it happens to rest on.
export const click = (link) => link.evaluate((found) => found.click());
