/** Compares the bundles in the tarballs with the compiler's modules beside them. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Installation from "../install/Installation.ts"
import * as Application from "./Application.ts"

const compare = `
import assert from "node:assert"
import { globSync, readFileSync } from "node:fs"
for (const folder of globSync("node_modules/{effect-raft,@effect-raft/*}")) {
  const { exports, name } = JSON.parse(readFileSync(folder + "/package.json"))
  for (const [path, { browser }] of Object.entries(exports)) {
    // This module needs the prerelease of Drizzle.
    if (browser === undefined || path === "./Drizzle") continue
    const [bundled, compiled] = [await import(name + path.slice(1)), await import("./" + folder + "/" + browser)]
    assert.deepStrictEqual(Object.keys(bundled), Object.keys(compiled))
    console.log(import.meta.resolve(name + path.slice(1)))
  }
}
assert.strictEqual((await import("effect-raft")).RaftError.Busy, (await import("effect-raft/RaftError")).Busy)`

const fail = `import("effect-raft").then(({ Replicated }) => Replicated.node([], { id: "n1" })).catch(console.log)`

it.live("the bundles have every export, source maps and the CLI", () =>
  Effect.gen(function*() {
    const directory = yield* Installation.shared
    assert.include(yield* Application.run(directory, ["node", "--eval", compare]), "@effect-raft/sql/bundle/index.js")
    assert.include(
      yield* Application.run(directory, ["node", "--enable-source-maps", "--eval", fail]),
      "node_modules/effect-raft/src/internal/hosting/serviceNode.ts:"
    )
    assert.match(yield* Application.run(directory, ["effect-raft", "--version"]), /\d+\.\d+\.\d+/)
  }), 900_000)
