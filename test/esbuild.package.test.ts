/** Runs the guide's esbuild commands, which bundle a browser client and a node. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "./freePorts.ts"

const root = join(import.meta.dirname, "..")

/** A temporary folder from which the workspace packages resolve. */
const folder = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(root, "node_modules/.cache/esbuild-"))),
  (directory) => Effect.sync(() => rmSync(directory, { recursive: true }))
)

/** Runs the esbuild command of a guide page on the given source. */
const build = (page: string, cwd: string, program: string): void => {
  const [, line = ""] = /^npx esbuild (.*)$/m.exec(readFileSync(join(root, "docs/guide", page), "utf8")) ?? []
  const [, ...options] = line.split(" ")
  writeFileSync(join(cwd, "program.ts"), program)
  execFileSync("npx", ["-y", "esbuild@0.28.2", "program.ts", "--log-level=error", ...options], { cwd })
}

const service = `
import { Replicated } from "effect-raft"
import { Effect, Layer, Schema } from "effect"
class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total, { amount }) => [total + amount, total + amount] })
}
const add = Counter.use((counter) => counter.Add({ amount: 3 }))
`

it.live("a browser client bundled with esbuild loads no node code", () =>
  Effect.gen(function*() {
    const cwd = yield* folder
    build(
      "clients.md",
      cwd,
      `${service}
      void Effect.runPromise(Effect.provide(add, Replicated.clientHttp([Counter], { urls: ["/raft"] })))`
    )
    const page = readFileSync(join(cwd, "dist/program.js"), "utf8")
    const loaded = [...page.matchAll(/from"\.\/([\w-]+\.js)"/g)].map(([, name = ""]) =>
      readFileSync(join(cwd, "dist", name), "utf8")
    )
    assert.notInclude([page, ...loaded].join(), "invariant violated")
  }))

it.live("a node bundled with esbuild runs, including its storage worker thread", () =>
  Effect.gen(function*() {
    const cwd = yield* folder
    const [port] = yield* freePorts(1)
    const address = `127.0.0.1:${port}`
    build(
      "deploy.md",
      cwd,
      `${service}
      import { NodeRuntime } from "@effect/platform-node"
      import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
      import { TcpTransport } from "@effect-raft/transport"
      const node = Counter.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "${address}" }] } }).pipe(
        Layer.provide([SqliteStorage.layer({ file: "n1.db" }), TcpTransport.layer({ listen: "${address}" })])
      )
      NodeRuntime.runMain(Effect.map(Effect.provide(add, node), (total) => console.log("total", total)))`
    )
    assert.include(execFileSync(process.execPath, ["dist/node.mjs"], { cwd, encoding: "utf8" }), "total 3\n")
  }))
