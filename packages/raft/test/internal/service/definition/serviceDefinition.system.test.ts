/** What the compiler prints for common mistakes in a service. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { spawnSync } from "node:child_process"
import * as fs from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"

const service = `
import { Effect, Layer, Schema } from "effect"
import { Replicated, Table } from "effect-raft"
class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.String }) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total, ""] })
}
const table = Table.empty(Table.schema(Schema.Int, Schema.String, {
  indexes: { byName: (name) => [name], bySize: (name) => [name.length] },
  unique: ["byName"]
}))
`

const [tuple, hint] = ["[state: number, reply: string]", "not a Layer: pass it to RaftNode.serve"]

const mistakes = [
  ["Counter.toLayer(0, { Add: (total) => total })", tuple],
  ["Counter.toLayer(0, { Add: (total) => { return [total, 1] } })", tuple],
  ["Effect.void.pipe(Effect.provide(Counter.layer))", hint],
  ["Layer.provide(Layer.empty, Counter.layer)", hint],
  [`Table.set(table, 1, "a")`, "use trySet or tryModify"],
  [`Table.first(table, "byNam", {})`, `'"byName" | "bySize"'`],
  [`Table.first(table, "byName", { prefix: [1] })`, "'number' is not assignable to type 'string'"],
  ["Table.schema(Schema.Int, Schema.Int, { indexes: { at: (at) => { [at] } } })", "never returns a key"],
  [`Table.due(table, "byName")`, `parameter of type '"bySize"'`],
  [`table.pipe(Table.get("1"))`, "'string' is not assignable to parameter of type 'number'"]
] as const

const flags = "--noEmit --strict --skipLibCheck --module nodenext --allowImportingTsExtensions --pretty false"

it.effect("each type error shows the remedy, and not the service's definition", () =>
  Effect.gen(function*() {
    const cwd = yield* temporaryDirectory
    fs.symlinkSync(join(import.meta.dirname, "../../../../../../node_modules"), join(cwd, "node_modules"))
    fs.writeFileSync(join(cwd, "app.mts"), service + mistakes.map(([code]) => code).join("\n"))
    const { stdout } = spawnSync("tsc", [...flags.split(" "), "app.mts"], { cwd, encoding: "utf8" })
    const errors = stdout.split(/^app\.mts/m).slice(1)
    assert.lengthOf(errors, mistakes.length, stdout)
    mistakes.forEach(([, remedy], index) => assert.include(errors[index], remedy))
    assert.notInclude(stdout, "commands:")
  }))
