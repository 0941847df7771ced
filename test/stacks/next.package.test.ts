/** Builds the guide's Next.js application, and serves it away from its sources. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { cpSync, rmSync } from "node:fs"
import { basename, join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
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

const buildInto = Effect.fnUntraced(function*(target: string) {
  const directory = yield* Installation.application
  Application.write(directory, {
    ...Recipes.shop,
    ...Recipes.files("runtime.js", "instrumentation.js", "app/orders/route.js"),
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

it.live("a standalone Next.js build serves a route and a page from one node", () =>
  Effect.gen(function*() {
    const directory = yield* buildInto(yield* Application.emptyDirectory)
    const [port] = yield* freePorts(1)
    const variables = { HOSTNAME: "127.0.0.1", PORT: `${port}`, NEXT_TELEMETRY_DISABLED: "1" }
    const server = yield* Application.start(directory, ["node", "server.js"], variables)
    const request = (method: string, path: string) =>
      server.eventually(async () => (await fetch(`http://127.0.0.1:${port}${path}`, { method })).text())

    assert.strictEqual(yield* request("POST", "/orders"), "shipped order 1", server.output())
    assert.include(yield* request("GET", "/"), "<p>shipped order 2</p>", server.output())
  }), 900_000)
