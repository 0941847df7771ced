import { assert, it } from "@effect/vitest"
import * as HttpServers from "effect-raft/shared/HttpServers"
import { once } from "node:events"
import { Agent, createServer, get, type IncomingMessage } from "node:http"
import { buffer } from "node:stream/consumers"

/** More than the buffers of a loopback connection hold. */
const size = 32 * 1024 * 1024

it("a closing server sends an ended response whole, and then closes its connections", async ({ onTestFinished }) => {
  HttpServers.ofProcess().watch()
  onTestFinished(() => HttpServers.ofProcess().unwatch())
  const server = createServer({ keepAliveTimeout: 3_600_000 }, (_, response) => response.end(Buffer.alloc(size)))
  await once(server.listen(0, "127.0.0.1"), "listening")
  const address = server.address()
  assert(address !== null && typeof address === "object")
  const options = { host: "127.0.0.1", port: address.port, agent: new Agent({ keepAlive: true }) }
  const responses = await Promise.all([1, 2].map(() => new Promise<IncomingMessage>((done) => get(options, done))))

  const closed = once(server.close(), "close")
  for (const response of responses) assert.strictEqual((await buffer(response)).length, size)
  await closed
})
