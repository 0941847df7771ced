/** How the `effect-raft` executable ends. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { once } from "node:events"
import { type AddressInfo, createServer } from "node:net"
import * as Child from "../../../test/fixtures/Child.ts"
import { programOf, withBusyCompiler } from "../../../test/fixtures/programs.ts"

it.live("ends on Ctrl-C while V8 compiles in the background", () =>
  Effect.gen(function*() {
    const server = createServer((socket) => socket.on("error", () => {}).resume())
    yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
    yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
    const connected = once(server, "connection")
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
    const args = [...withBusyCompiler, programOf("effect-raft"), "wait", "--cluster", "shop", "--nodes", address]
    const child = yield* Child.start(process.execPath, args, { timeout: 60_000, killSignal: "SIGKILL" })
    yield* child.whileRunning(Effect.promise(() => connected))
    child.process.kill("SIGINT")
    server.close()
    assert.strictEqual(yield* child.exited, 130, child.output())
  }), { repeats: 2 })
