// Drives the public test suite for HTTP caches: its npm package, or a newer checkout.
//
//   node cache-tests.mjs SUITE origin PORT      serves the suite's origin on the loopback
//   node cache-tests.mjs SUITE run URL [ID…]    runs all tests or these, and prints JSON
import fs from 'node:fs'
import { createRequire } from 'node:module'
import net from 'node:net'
import path from 'node:path'
import { pathToFileURL } from 'node:url'

const [suite, command, where, ...ids] = process.argv.slice(2)
const checkout = fs.existsSync(path.join(suite, 'test-engine'))
const load = file => import(pathToFileURL(path.join(suite, file)))
const engine = file => load(checkout ? path.join('test-engine', file) : file)

if (command === 'origin') {
  // The suite has no setting for the address, and would serve its files to the network.
  const listen = net.Server.prototype.listen
  net.Server.prototype.listen = function () { return listen.call(this, Number(where), '127.0.0.1') }
  Object.assign(process.env, { npm_config_protocol: 'http', npm_config_port: where, npm_config_pidfile: 'origin.pid' })
  await engine('server/server.mjs')
} else {
  const { runTests, getResults } = await engine('client/runner.mjs')
  const all = (await load('tests/index.mjs')).default.flatMap(group => group.tests).filter(test => !test.browser_only)
  const tests = ids.length ? all.filter(test => ids.includes(test.id)) : all
  if (checkout) {
    await runTests([{ tests }], false, where)
  } else {
    const atOnce = 180 // most tests wait for 3 s, and CI has little time
    await runTests([{ tests }], createRequire(path.resolve(suite, 'cli.mjs'))('node-fetch'), false, where, atOnce)
  }
  const results = getResults()
  const report = Object.fromEntries(tests.map(({ id, kind = 'required', depends_on: needs }) =>
    [id, { kind, needs, failure: results[id] === true ? '' : String(results[id]) }]))
  process.stdout.write(JSON.stringify(report), () => process.exit())
}
