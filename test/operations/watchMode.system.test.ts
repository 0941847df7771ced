/** Edits a running one-node application under `node --watch`. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { bundledLibraries } from "../fixtures/bundledLibraries.ts"
import * as Child from "../fixtures/Child.ts"
import { eventually } from "../fixtures/eventually.ts"
import { results } from "../released/Release.ts"

const first = { field: "amount", tax: 0, services: "billing" }

/** Each start charges 100, and prints the total. */
const sourceOf = (step: number, { field, services, tax }: typeof first) => `
import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { MemoryNetwork, Raft, Replicated } from "effect-raft"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"

const definition = {
  state: Schema.Int,
  commands: { Charge: Replicated.command({ payload: { ${field}: Schema.Int }, success: Schema.Int }) },
  queries: {}
}
const handlers = { Charge: (total, { ${field} }) => [total + ${field} + ${tax}, total + ${field} + ${tax}] }
class Billing extends Replicated.Service()("app/Billing", definition) {}
class Tips extends Replicated.Service()("app/Tips", definition) {}
const [billing, tips] = [Billing.toLayer(0, handlers), Tips.toLayer(0, handlers)]

const node = Replicated.node([${services}], { id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
  Layer.provide([FileStorage.layer({ directory: "data" }), MemoryNetwork.layerTransport]),
  Layer.provide(MemoryNetwork.layer())
)

Effect.gen(function*() {
  yield* Raft.ready
  ${services.includes("billing") ? "" : "return yield* Effect.die('started without its data')"}
  console.log("step ${step}:", yield* Billing.use((client) => client.Charge({ ${field}: 100 })))
  yield* Effect.never
}).pipe(Effect.provide(node), NodeRuntime.runMain)
`

/** Each edit adds to the earlier ones. */
const steps: ReadonlyArray<readonly [Partial<typeof first>, RegExp]> = [
  [{}, /step 0: 100\n/],
  [{ tax: 20 }, /step 1: 220\n/],
  [{ field: "cents" }, /step 2: 340\n/],
  [{ services: "tips, billing" }, /step 3: 460\n/],
  [{ services: "tips" }, /app\/Billing[^]*Failed running/],
  [first, /step 5: 560\n/]
]

it.live("keeps the data through edits of a handler, a payload and the service list", () =>
  Effect.gen(function*() {
    mkdirSync(results, { recursive: true })
    const cwd = mkdtempSync(join(results, "watch-"))
    yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(cwd, { recursive: true })))
    const file = join(cwd, "app.mjs")
    writeFileSync(file, sourceOf(0, first))
    const env = { ...process.env, ...yield* bundledLibraries, FORCE_COLOR: "0" }
    const watcher = yield* Child.start(process.execPath, ["--watch", file], { cwd, env })
    // The application would survive a kill of the watcher.
    yield* Effect.addFinalizer(() => watcher.stop("SIGTERM"))
    let application = first

    for (const [step, [edit, expected]] of steps.entries()) {
      const { length } = watcher.output()
      application = { ...application, ...edit }
      if (step > 0) writeFileSync(file, sourceOf(step, application))
      const output = yield* watcher.whileRunning(
        eventually(`step ${step} has run`, () => watcher.output().slice(length), {
          until: (printed) => /step \d: .*\n|Failed running/.test(printed),
          every: 50
        })
      )
      assert.match(output, expected, output)
    }
  }), 240_000)
