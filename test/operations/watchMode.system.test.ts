/** Edits a running one-node application under `node --watch`. */
import { assert, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { onTestFinished, vi } from "vitest"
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

it("keeps the data through edits of a handler, a payload and the service list", async () => {
  mkdirSync(results, { recursive: true })
  const cwd = mkdtempSync(join(results, "watch-"))
  const file = join(cwd, "app.mjs")
  writeFileSync(file, sourceOf(0, first))
  const env = { ...process.env, FORCE_COLOR: "0" }
  const child = spawn(process.execPath, ["--watch", file], { cwd, env })
  const closed = once(child, "close")
  onTestFinished(async () => {
    child.kill("SIGTERM")
    await closed
    rmSync(cwd, { recursive: true })
  })
  let [output, application] = ["", first]
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => output += chunk)

  for (const [step, [edit, expected]] of steps.entries()) {
    output = ""
    application = { ...application, ...edit }
    if (step > 0) writeFileSync(file, sourceOf(step, application))
    await vi.waitFor(() => assert.match(output, /step \d: .*\n|Failed running/), { timeout: 60_000 })
    assert.match(output, expected, output)
  }
}, 240_000)
