/** Runs the guide's esbuild commands on the installed packages. */
import { assert, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import * as Installation from "../install/Installation.ts"
import * as Application from "./Application.ts"
import * as Recipes from "./Recipes.ts"

class Installed extends Context.Service<Installed, string>()("test/Installed") {}

const installed = Layer.effect(
  Installed,
  Effect.tap(
    Installation.application,
    (directory) => Effect.sync(() => Application.write(directory, Recipes.shop))
  )
)

const shop = `
import { Effect } from "effect"
import { layer, placeOrder } from "./shop.ts"
Effect.runPromise(Effect.provide(placeOrder, layer)).then(console.log)`

const onSqliteStorage = (address: string) => `
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { TcpTransport } from "@effect-raft/transport"
import { Effect, Layer } from "effect"
import { Shipments } from "./shipments.ts"
const node = Shipments.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "${address}" }] } }).pipe(
  Layer.provide([SqliteStorage.layer({ file: "n1.db" }), TcpTransport.layer({ listen: "${address}" })])
)
const ship = Shipments.use((shipments) => Effect.andThen(shipments.Ship({ order: 3 }), shipments.Latest()))
Effect.runPromise(Effect.provide(ship, node)).then((order) => console.log("shipped order", order))`

const copy = `
import { RaftNode } from "@effect-raft/node"
import { Effect, ManagedRuntime } from "effect"
import { Locks } from "effect-raft"
export const runtime = ManagedRuntime.make(RaftNode.layerMemory([]))
export const lock = (context) =>
  Effect.runPromiseWith(context)(Locks.withLockIfAvailable("report", () => Effect.void)).catch((error) => error)`

const twoCopies = `
const [{ runtime }, { lock }] = [await import("./dist/main.mjs?first"), await import("./dist/main.mjs?second")]
const context = await runtime.context()
const running = await lock(context)
await runtime.dispose()
console.log(running._tag, (await lock(context))._tag)`

const page = `
import { Effect } from "effect"
import { Replicated } from "effect-raft"
import { Shipments } from "./shipments.ts"
const client = Replicated.clientHttp([Shipments], { urls: ["/raft"] })
Effect.runPromise(Effect.provide(Shipments.use((shipments) => shipments.Latest()), client))`

const build = Effect.fnUntraced(function*(program: string, ...flags: ReadonlyArray<string>) {
  const directory = yield* Installed
  Application.write(directory, { "main.ts": program })
  const command = [...Recipes.esbuildOf("bundlers.md"), "--log-level=warning", ...flags] as const
  assert.strictEqual(yield* Application.run(directory, command), "")
})

const formats = [
  { file: "main.mjs", flags: [] },
  { file: "minified.cjs", flags: ["--format=cjs", "--minify"] }
]

layer(installed, { excludeTestServices: true, timeout: "10 minutes" })("esbuild", (it) => {
  it.effect("a bundle runs without node_modules, and the next build continues from its data", () =>
    Effect.gen(function*() {
      const server = yield* temporaryDirectory
      for (const [at, { file, flags }] of formats.entries()) {
        yield* build(shop, ...flags, `--outfile=${join(server, file)}`)
        assert.include(yield* Application.run(server, ["node", file]), `shipped order ${at + 1}\n`)
      }
    }))

  it.effect.each(formats)("$file contains the thread of SqliteStorage", ({ file, flags }) =>
    Effect.gen(function*() {
      const [server, [port]] = [yield* temporaryDirectory, yield* freePorts(1)]
      yield* build(onSqliteStorage(`127.0.0.1:${port}`), ...flags, `--outfile=${join(server, file)}`)
      assert.include(yield* Application.run(server, ["node", file]), "shipped order 3\n")
    }))

  it.effect("a bundle runs with all packages external", () =>
    Effect.gen(function*() {
      yield* build(shop, "--packages=external")
      assert.include(yield* Application.run(yield* Installed, ["node", "dist/main.mjs"]), "shipped order 1\n")
    }))

  it.effect("with only one package external, the error names the two copies", () =>
    Effect.gen(function*() {
      yield* build(`${shop}.catch(console.log)`, "--external:@effect-raft/sql", "--external:effect")
      assert.include(yield* Application.run(yield* Installed, ["node", "dist/main.mjs"]), "two copies of effect-raft")
    }))

  it.effect("a second copy takes a lock on the node of the first, and recognizes its errors", () =>
    Effect.gen(function*() {
      yield* build(copy)
      assert.include(yield* Application.run(yield* Installed, ["node", "--eval", twoCopies]), "Some Fatal\n")
    }))

  it.effect("a browser client loads no node code", () =>
    Effect.gen(function*() {
      const directory = yield* Installed
      Application.write(directory, { "page.ts": page })
      yield* Application.run(directory, Recipes.esbuildOf("clients.md"))
      const read = (name: string) => readFileSync(join(directory, "dist", name), "utf8")
      const imported = [...read("page.js").matchAll(/(?:from|import)"\.\/([\w-]+\.js)"/g)].map(([, name = ""]) => name)
      assert.notInclude(["page.js", ...imported].map(read).join(), "invariant violated")
    }))
})
