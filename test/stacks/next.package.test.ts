/** Builds the guide's Next.js application, and serves it away from its sources. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { cpSync, rmSync } from "node:fs"
import { basename, join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import * as Installation from "../install/Installation.ts"
import * as Application from "./Application.ts"
import * as Recipes from "./Recipes.ts"

const page = `
import { runtime } from "../runtime.js"
import { placeOrder } from "../shop.ts"
export const dynamic = "force-dynamic"
export default async function Page() {
  return <p>{await runtime.runPromise(placeOrder)}</p>
}`

/** Adds a three-second job to the shop. Its handler is a promise that calls the runtime. */
const shopWithMails = `
import { Layer, Schema } from "effect"
import { QueueWorker } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import { setTimeout } from "node:timers/promises"
import * as Shop from "./shop.ts"

export const mails = PersistedQueue.make({ name: "mails", schema: Schema.String })
export const jobs = SqlClient.SqlClient.use((sql) =>
  sql.unsafe("SELECT state, attempts FROM effect_queue WHERE queue_name = 'mails'"))
const execute = async () => {
  console.log("mail started")
  await setTimeout(3000)
  await (await import("./runtime.js")).runtime.runPromise(jobs)
  console.log("mail sent")
}
export const layer = Layer.provideMerge(QueueWorker.make({ queue: mails, execute }), Shop.layer)`

const mailRoute = `
import { once } from "node:events"
import { setTimeout } from "node:timers/promises"
import { jobs, mails } from "../../mails.js"
import { runtime } from "../../runtime.js"

export const GET = async () => Response.json(await runtime.runPromise(jobs))
export const POST = async () => {
  const signal = once(process, "SIGTERM")
  await runtime.runPromise((await runtime.runPromise(mails)).offer("Ada"))
  await signal
  await setTimeout(500)
  return new Response("queued " + (await runtime.runPromise(jobs)).length)
}`

const buildInto = Effect.fnUntraced(function*(target: string) {
  const directory = yield* Installation.application
  Application.write(directory, {
    ...Recipes.shop,
    ...Recipes.files("instrumentation.js", "app/orders/route.js"),
    "runtime.js": Recipes.files("runtime.js")["runtime.js"]!.replace("./shop.ts", "./mails.js"),
    "mails.js": shopWithMails,
    "app/mails/route.js": mailRoute,
    "next.config.js": `export default { output: "standalone" }`,
    "app/layout.js": "export default function Layout({ children }) { return <html><body>{children}</body></html> }",
    "app/page.js": page
  })
  const output = yield* Application.run(directory, ["next", "build"], { NEXT_TELEMETRY_DISABLED: "1" })
  assert.notMatch(output, /warning/i, output)
  cpSync(join(directory, ".next/standalone"), target, { recursive: true, verbatimSymlinks: true })
  rmSync(directory, { recursive: true })
  // The output mirrors the project that has the lockfile.
  return join(target, basename(directory))
})

const serve = Effect.fnUntraced(function*(directory: string) {
  const [port] = yield* freePorts(1)
  const variables = { HOSTNAME: "127.0.0.1", PORT: `${port}`, NEXT_TELEMETRY_DISABLED: "1" }
  const server = yield* Application.start(directory, ["node", "server.js"], variables)
  const request = (method: string, path: string) =>
    server.eventually(
      `${method} ${path} gets a response`,
      async () => (await fetch(`http://127.0.0.1:${port}${path}`, { method })).text()
    )
  return { ...server, request }
})

it.live("a standalone Next.js build serves from one node, and stops cleanly on SIGTERM", () =>
  Effect.gen(function*() {
    const directory = yield* buildInto(yield* temporaryDirectory)
    const { awaitOutput, output, request, terminate } = yield* serve(directory)
    assert.strictEqual(yield* request("POST", "/orders"), "shipped order 1", output())
    assert.include(yield* request("GET", "/"), "<p>shipped order 2</p>", output())

    const response = yield* Effect.forkChild(request("POST", "/mails"))
    yield* awaitOutput("mail started")
    assert.strictEqual(yield* terminate, 143, output())
    assert.strictEqual(yield* Fiber.join(response), "queued 1", output())
    assert.deepStrictEqual(output().match(/mail \w+/g)?.join(), "mail started,mail sent", output())
    assert.include(Application.historyOf(directory), `"stopped"`)

    const restarted = yield* serve(directory)
    assert.strictEqual(yield* restarted.request("GET", "/mails"), `[{"state":"completed","attempts":1}]`)
  }), 900_000)
