/**
 * The floor of a durable write in Node.js: sockets and synchronous writes, without terms, checksums or a state machine.
 *
 *     node durableFloor.ts <id> <directory> <port,port,port> <command bytes>
 *
 * Node 1 leads, and has the same callers as an effect-raft node. It sends commands to both followers, and then stores
 * them itself. A follower responds with one byte for each command that it has stored. The first response makes a
 * quorum.
 */
import { Effect } from "effect"
import { once } from "node:events"
import { constants, fsyncSync, openSync, writeFileSync, writeSync } from "node:fs"
import { connect, createServer, type Socket } from "node:net"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import * as BurstRunner from "./BurstRunner.ts"

const [id = "", directory = "", portList = "", bytes = ""] = process.argv.slice(2)
const ports = portList.split(",").map(Number)
const commandBytes = Number(bytes)
const host = "127.0.0.1"

/** The log is a zero-filled ring. Its constant size avoids a write to the file system's journal. */
const logBytes = 16 * 1024 * 1024

/** Returns a function that appends to the log, and returns once the bytes are durable. */
const openLog = (): (data: Uint8Array) => void => {
  const path = join(directory, "log")
  writeFileSync(path, new Uint8Array(logBytes))
  const file = openSync(path, constants.O_RDWR | constants.O_DSYNC)
  fsyncSync(file)
  let end = 0
  return (data) => {
    if (end + data.length > logBytes) end = 0
    const written = writeSync(file, data, 0, data.length, end)
    if (written < data.length) throw new Error(`the log stored only ${written} of ${data.length} bytes`)
    end += written
  }
}

const append = openLog()

const follow = (leader: Socket): void => {
  let partial = 0
  leader.write("!")
  leader.on("data", (data: Buffer) => {
    append(data)
    const commands = Math.floor((partial + data.length) / commandBytes)
    partial = (partial + data.length) % commandBytes
    if (commands > 0) leader.write(Buffer.allocUnsafe(commands))
  })
}

/** Waits for the follower's greeting, because a relay accepts connections before the follower listens. */
const dial = async (port: number): Promise<Socket> => {
  for (let tries = 0; tries < 300; tries++) {
    const socket = connect({ host, port, noDelay: true })
    const isGreeted = await Promise.race([
      once(socket, "data").then(() => true),
      once(socket, "close").then(() => false)
    ]).catch(() => false)
    if (isGreeted) return socket
    await sleep(100)
  }
  throw new Error(`no follower listens on port ${port}`)
}

/** Returns the call that writes one command. The commands of one turn of the event loop form a batch. */
const lead = (followers: ReadonlyArray<Socket>): Effect.Effect<void> => {
  const waiting: Array<(result: Effect.Effect<void>) => void> = []
  let [unsent, committed] = [0, 0]
  const flush = () => {
    const batch = Buffer.allocUnsafe(unsent * commandBytes).fill("x")
    unsent = 0
    for (const follower of followers) follower.write(batch)
    append(batch)
  }
  for (const follower of followers) {
    let stored = 0
    follower.on("data", ({ length }: Buffer) => {
      stored += length
      const done = waiting.splice(0, Math.max(0, stored - committed))
      committed += done.length
      for (const resume of done) resume(Effect.void)
    })
  }
  return Effect.callback<void>((resume) => {
    waiting.push(resume)
    if (unsent++ === 0) process.nextTick(flush)
  })
}

if (id === "1") {
  const write = lead(await Promise.all(ports.slice(1).map(dial)))
  await Effect.runPromise(Effect.andThen(BurstRunner.signalReady, BurstRunner.serve({ write })))
} else {
  // See `Relay.ts`.
  const port = Number(process.env["BENCH_LISTEN"]?.split(":")[1] ?? ports[Number(id) - 1])
  createServer({ noDelay: true }, follow).listen(port, host)
}
