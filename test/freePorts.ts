/**
 * Finds free ports for processes that need to know their port in advance.
 *
 * A port must stay free while its node is down or not started yet. The ports are therefore below the ephemeral range,
 * which outgoing connections use. Each test process also reserves a block of ports by listening on the block's first
 * port, so that concurrent test processes never receive the same port.
 */
import { Effect, Semaphore } from "effect"
import { randomInt } from "node:crypto"
import { createServer, type Server } from "node:net"

const lowest = 10_240
const blockSize = 256
const blockCount = 85

/** Returns `undefined` if the port is in use. */
const listen = (port: number): Effect.Effect<Server | undefined> =>
  Effect.callback((resume) => {
    const server = createServer().unref()
    server.once("error", () => resume(Effect.undefined))
    server.listen(port, "127.0.0.1", () => resume(Effect.succeed(server)))
  })

const isFree = Effect.fnUntraced(function*(port: number) {
  const server = yield* listen(port)
  if (server !== undefined) yield* Effect.promise(() => server[Symbol.asyncDispose]())
  return server !== undefined
})

/** Reserves a block until this process exits, and returns the block's first port. */
const reserveBlock = Effect.gen(function*() {
  const start = randomInt(blockCount)
  for (let index = 0; index < blockCount; index++) {
    const port = lowest + (start + index) % blockCount * blockSize
    if ((yield* listen(port)) !== undefined) return port
  }
  return yield* Effect.die(new Error("all port blocks are reserved by other processes"))
})

const mutex = Semaphore.makeUnsafe(1)
let block: number | undefined
let offset = 1

/** Returns `count` consecutive free ports. A port is returned again only after the rest of its block. */
export const freePorts = Effect.fnUntraced(function*(count: number) {
  block ??= yield* reserveBlock
  for (let attempt = 0; attempt < blockSize; attempt++) {
    if (offset + count > blockSize) offset = 1
    const first = block + offset
    const ports = Array.from({ length: count }, (_, index) => first + index)
    offset += count
    const free = yield* Effect.forEach(ports, isFree)
    if (free.every((each) => each)) return ports
  }
  return yield* Effect.die(new Error(`no ${count} consecutive ports are free in the block at ${block}`))
}, (search) => mutex.withPermit(search))
