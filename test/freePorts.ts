/**
 * Finds free ports for programs that need to know theirs in advance.
 *
 * The ports are below the range that operating systems use for outgoing connections. One of those could take a port
 * while a node is down. Each process begins its search at a random port, so that tests do not meet.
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

/** Returns `count` free ports in a row. */
export const freePorts = Effect.fnUntraced(function*(count: number) {
  while (true) {
    const first = next + count <= highest ? next : lowest
    const ports = Array.from({ length: count }, (_, place) => first + place)
    next = first + count
    const free = yield* Effect.forEach(ports, isFree)
    if (free.every((each) => each)) return ports
  }
})
