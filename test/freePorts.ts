/**
 * Finds free ports for processes that need to know their port in advance.
 *
 * The ports are below the ephemeral range, where an outgoing connection could take a port while its node is down. Each
 * process starts its search at a random port to avoid collisions between tests.
 */
import { Effect } from "effect"
import { randomInt } from "node:crypto"
import { createServer } from "node:net"

const lowest = 10_240
const highest = 32_000

let next = randomInt(lowest, highest)

const isFree = (port: number): Effect.Effect<boolean> =>
  Effect.callback((resume) => {
    const server = createServer()
    server.once("error", () => resume(Effect.succeed(false)))
    server.listen(port, "127.0.0.1", () => server.close(() => resume(Effect.succeed(true))))
  })

/** Returns `count` consecutive free ports. */
export const freePorts = Effect.fnUntraced(function*(count: number) {
  while (true) {
    const first = next + count <= highest ? next : lowest
    const ports = Array.from({ length: count }, (_, index) => first + index)
    next = first + count
    const free = yield* Effect.forEach(ports, isFree)
    if (free.every((each) => each)) return ports
  }
})
