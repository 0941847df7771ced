/** Runs the commands on a transport that the application provides as `Program.Network`. */
import { Program } from "@effect-raft/cli"
import * as SocketTransport from "@effect-raft/transport/SocketTransport"
import * as NodeServices from "@effect/platform-node/NodeServices"
import * as NodeSocketServer from "@effect/platform-node/NodeSocketServer"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Redacted } from "effect"
import { Locks, MemoryStorage, Raft, RaftConfig } from "effect-raft"
import { Socket } from "effect/socket"
import { TestConsole } from "effect/testing"
import { busyMachine } from "../../../test/fixtures/busyMachine.ts"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"

const transportWith = (options: Partial<SocketTransport.Options> = {}) =>
  SocketTransport.layer({ secret: Redacted.make("what every node knows"), connect: Socket.makeWebSocket, ...options })
    .pipe(Layer.provide(Socket.layerWebSocketConstructorGlobal))

/** Starts a node, which is the sole member of a new cluster if it is `n1`. Returns its address. */
const start = Effect.fnUntraced(function*(id: string) {
  const [port = 0] = yield* freePorts(1)
  const address = `ws://127.0.0.1:${port}`
  const server = NodeSocketServer.makeWebSocket({ host: "127.0.0.1", port })
  const options = id === "n1" ? { id, bootstrap: { members: [{ id, address }] } } : { id }
  yield* Layer.build(
    Locks.layer(options).pipe(
      Layer.provide([MemoryStorage.layer, transportWith({ server }), RaftConfig.layer(busyMachine), Logger.layer([])]),
      Layer.tap((services) => id === "n1" ? Effect.provide(Raft.ready, services) : Effect.void),
      Layer.fresh
    )
  )
  return address
})

const effectRaft = (...args: ReadonlyArray<string>) =>
  Effect.gen(function*() {
    const code = yield* Program.run(args)
    return { code, output: [...yield* TestConsole.logLines, ...yield* TestConsole.errorLines].join("\n") }
  }).pipe(Effect.provide([NodeServices.layer, TestConsole.layer], { local: true }))

it.live("operates a cluster whose addresses are URLs", () =>
  Effect.gen(function*() {
    const [first, second] = [yield* start("n1"), yield* start("n2")]
    const added = yield* effectRaft("add", "n2", second, "--nodes", first)
    assert.strictEqual(added.code, 0, added.output)
    const moved = yield* effectRaft("transfer", "n2", "--nodes", `n1=${first}`)
    assert.strictEqual(moved.code, 0, moved.output)
    assert.match((yield* effectRaft("status", "--nodes", first)).output, /n2 .*leader/)
  }).pipe(Effect.provideService(Program.Network, transportWith())))

it.live("restores a backup for members whose addresses are URLs", () =>
  Effect.gen(function*() {
    const folder = yield* temporaryDirectory
    const address = yield* start("n1")
    const saved = yield* effectRaft("backup", `${folder}/backup`, "--nodes", address)
    assert.strictEqual(saved.code, 0, saved.output)
    const flags = ["--cluster", "restored", "--members", `n1=${address}`]
    const restored = yield* effectRaft("restore", `${folder}/backup`, `${folder}/data`, ...flags)
    assert.strictEqual(restored.code, 0, restored.output)
  }).pipe(Effect.provideService(Program.Network, transportWith())))

it.live("reports a wrong secret", () =>
  Effect.gen(function*() {
    const { code, output } = yield* effectRaft("status", "--nodes", yield* start("n1"))
    assert.notStrictEqual(code, 0)
    assert.include(output, "secret")
  }).pipe(Effect.provideService(Program.Network, transportWith({ secret: Redacted.make("what nobody else knows") }))))

it.live("rejects a URL on the default transport", () =>
  Effect.gen(function*() {
    const { code, output } = yield* effectRaft("status", "--nodes", `ws://127.0.0.1:${yield* freePorts(1)}`)
    assert.strictEqual(code, 2)
    assert.include(output, "is not a valid address")
  }))
