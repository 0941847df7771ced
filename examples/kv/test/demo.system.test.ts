import { assert, describe, it, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { eventually } from "../../../test/fixtures/eventually.ts"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import { browser, visit } from "./Browser.ts"
import { request, requestJson, untilHealthy } from "./Client.ts"
import * as Cluster from "./Cluster.ts"
import * as Program from "./Program.ts"

/** Runs `start`, and returns the addresses of the dashboard and the nodes. */
const start = Effect.gen(function*() {
  const directory = yield* temporaryDirectory
  const [port = 0] = yield* freePorts(7)
  const ports = ["--raft-port", String(port), "--http-port", String(port + 4)]
  const program = yield* Program.run("start", "--data", directory, ...ports)
  yield* Effect.addFinalizer(() => program.stop("SIGINT"))
  yield* program.awaitOutput("Ctrl-C")
  const nodes = [4, 5, 6].map((i) => `127.0.0.1:${port + i}`)
  return { page: `127.0.0.1:${port + 3}`, nodes, program }
})

const leaderOf = (nodes: ReadonlyArray<string>) =>
  eventually(
    "exactly one node leads",
    Effect.forEach(
      nodes,
      (http) =>
        Effect.orElseSucceed(
          Effect.map(requestJson(http, "GET", "/status"), ([, status]) => Object(status).role),
          () => "gone"
        )
    ),
    { until: (roles) => roles.filter((role) => role === "leader").length === 1 }
  ).pipe(Effect.map((roles) => `n${roles.indexOf("leader") + 1}`))

const act = (page: string, path: string, headers = {}) =>
  Effect.map(request(page, "POST", `/demo/${path}`, { headers }), ({ status }) => status)

class Demo extends Context.Service<Demo, Effect.Success<typeof start>>()("test/Demo") {}

layer(Layer.effect(Demo, start), { excludeTestServices: true })("the demo", (it) => {
  it.effect("rejects cross-site demo actions, and a standalone node has no demo routes", () =>
    Effect.gen(function*() {
      const { page } = yield* Demo
      assert.strictEqual(yield* act(page, "nodes/n1/kill", { Origin: "http://elsewhere.example" }), 403)
      assert.strictEqual(yield* act(page, "nodes/n1/kill", { Host: "elsewhere.example" }), 403)
      assert.strictEqual(yield* act(page, "nodes/n4/kill"), 404)
      assert.strictEqual(yield* act(page, "nodes/n1/constructor"), 404)
      assert.strictEqual((yield* request(page, "GET", "/demo/nodes/n1/kill")).status, 405)
      assert.strictEqual(yield* act(page, "client/none", { Origin: `http://${page}` }), 200)

      const { http } = yield* Cluster.startOne()
      assert.strictEqual(yield* act(http, "nodes/n1/kill"), 404)
    }))

  it.effect("kills, restarts, pauses and partitions a node, while it keeps serving key requests", () =>
    Effect.gen(function*() {
      const { nodes, page } = yield* Demo
      const write = (value: string) => Effect.map(requestJson(page, "PUT", "/kv/a", value), ([status]) => status)
      const read = Effect.map(
        requestJson(page, "GET", "/kv/a?consistency=linearizable"),
        ([, body]) => Object(body).value
      )

      const first = yield* leaderOf(nodes)
      assert.strictEqual(yield* act(page, `nodes/${first}/kill`), 200)
      yield* eventually("a write succeeds after the kill", write("killed"), { until: (status) => status === 200 })
      yield* act(page, `nodes/${first}/restart`)
      const second = yield* leaderOf(nodes)
      assert.notStrictEqual(second, first)
      yield* untilHealthy(nodes[Number(first.slice(1)) - 1] ?? "")

      yield* act(page, `nodes/${second}/cut`)
      const others = nodes.filter((_, i) => `n${i + 1}` !== second)
      yield* leaderOf(others)
      yield* eventually("a write succeeds in the partition", write("cut"), { until: (status) => status === 200 })
      yield* act(page, `nodes/${second}/mend`)
      const third = yield* leaderOf(nodes)

      yield* act(page, `nodes/${third}/pause`)
      yield* eventually("a read succeeds during the pause", read, { until: (value) => value === "cut" })
      yield* act(page, `nodes/${third}/resume`)
      yield* untilHealthy(nodes[Number(third.slice(1)) - 1] ?? "")
    }).pipe((test) => Demo.use(({ program }) => program.whileRunning(test))))
})

describe.runIf(browser !== undefined)("the dashboard in a browser", () => {
  it.live("on a standalone node: has no demo buttons, edits keys, and does not render values as HTML", () =>
    Effect.gen(function*() {
      const { http } = yield* Cluster.startOne()
      const text = `<img src=x onerror="document.title='broken'">`

      const title = yield* visit(http, async (page) => {
        await page.getByRole("button", { name: "New key" }).press("Enter")
        await page.getByLabel("Key", { exact: true }).fill(text)
        await page.getByLabel("Value").fill(text)
        await page.getByRole("button", { name: "Save" }).press("Enter")
        await page.locator(".rows .value", { hasText: text }).waitFor()
        await page.locator(".node.leader").waitFor()
        assert.strictEqual(await page.getByRole("button", { name: "Kill" }).count(), 0)
        return page.title()
      })

      assert.strictEqual(title, "Key-value store")
      assert.include(JSON.stringify(yield* requestJson(http, "GET", `/kv/${encodeURIComponent(text)}`)), "onerror")
    }))

  it.live("in the demo: shows a killed leader and its successor", () =>
    Effect.gen(function*() {
      const { page: http } = yield* start
      yield* visit(http, async (page) => {
        const leader = await page.locator(".node.leader h3").textContent()
        await page.getByRole("button", { name: `Kill ${leader}` }).press("Enter")
        await page.locator(".node.gone h3", { hasText: leader ?? "" }).waitFor()
        await page.locator(".node.leader").waitFor()
        await page.locator("#events", { hasText: `${leader} was killed.` }).waitFor()
        await page.getByRole("button", { name: `Restart ${leader}` }).waitFor()
      })
    }))
})
