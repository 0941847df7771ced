/** Runs the guide's programs that call `runMain`. Most run until they are stopped, and some need three processes. */
import { assert } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Child from "../fixtures/Child.ts"
import { eventually } from "../fixtures/eventually.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { environment, withFreePorts } from "./snippets.ts"

export const isServer = (program: string): boolean => program.includes("NodeRuntime.runMain")

/** Starts the program with a node ID as its argument. The process is killed when the scope closes. */
const start = Effect.fnUntraced(function*(folder: string, program: string, id: string) {
  assert.notMatch(program, /["`](?!127\.0\.0\.1\b)\d+\.\d+\.\d+\./, "the program must use only local addresses")
  writeFileSync(join(folder, `${id}.ts`), program)
  const child = yield* Child.start(process.execPath, [`${id}.ts`, id], { cwd: folder, env: environment })
  return {
    ...child,
    // Without a `teardown`, Effect reports the interruption with code 130.
    stop: Effect.map(
      child.stop("SIGTERM"),
      (code) => assert.strictEqual(code, program.includes("Raft.teardown") ? 0 : 130, child.output())
    )
  }
})

type Scenario = (folder: string, program: string) => Effect.Effect<void, never, Scope.Scope>

const threeCounters: Scenario = Effect.fnUntraced(function*(folder, text) {
  const program = yield* withFreePorts(text)
  const first = yield* start(folder, program, "n1")
  yield* first.awaitOutput(text.includes("RaftNode") ? "it needs a quorum" : "leader unknown")
  // A reader takes longer than `requestTimeout` to open the second terminal.
  yield* Effect.sleep("6 seconds")
  const nodes = [first, yield* start(folder, program, "n2"), yield* start(folder, program, "n3")]
  for (const node of nodes) yield* node.awaitOutput("total 0")
  for (const node of nodes) yield* node.stop
})

/** The program is that of the first of three machines. Each copy gets its own ID and ports, and places an order. */
const threeRunners: Scenario = Effect.fnUntraced(function*(folder, text) {
  const [first = 0] = yield* freePorts(6)
  const order = `Layer.effectDiscard(Order.execute({ id: "o1" }, { discard: true }))`
  const copy = (index: number) =>
    text.replace(/10\.0\.0\.\$\{number\}:7400/, `127.0.0.1:\${${first - 1} + number}`)
      .replace("10.0.0.1:7400", `127.0.0.1:${first + index}`)
      .replace(`"10.0.0.1", 34431`, `"127.0.0.1", ${first + 3 + index}`)
      .replaceAll(/\bn1\b/g, `n${index + 1}`)
      .replace("orders.pipe(", `${order}.pipe(Layer.tap(() => Console.log("ordered")), Layer.provide(orders), `)
  const nodes = yield* Effect.forEach([0, 1, 2], (index) => start(folder, copy(index), `n${index + 1}`))
  for (const node of nodes) yield* node.awaitOutput("ordered")
  yield* Effect.raceAllFirst(nodes.map((node) => node.awaitOutput("charge o1")))
})

const metrics: Scenario = Effect.fnUntraced(function*(folder, text) {
  const [port] = yield* freePorts(1)
  const node = yield* start(folder, (yield* withFreePorts(text)).replace(/port: \d+/, `port: ${port}`), "n1")
  yield* node.awaitOutput("Listening")
  const scrape = Effect.promise(async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text())
  yield* node.whileRunning(
    eventually("the metrics include the term", scrape, {
      until: (body) => body.includes("effect_raft_term"),
      every: 50
    })
  )
  yield* node.stop
})

const logging: Scenario = Effect.fnUntraced(function*(folder, text) {
  const { awaitOutput, exited } = yield* start(folder, text, "main")
  yield* awaitOutput(`message="your `)
  assert.strictEqual(yield* exited, 0)
})

/** Each scenario, after a piece of code that identifies its program in every release. */
const scenarios: ReadonlyArray<readonly [string, Scenario]> = [
  ["process.argv[2]", threeCounters],
  ["NodeClusterSocket.layer", threeRunners],
  ["Layer.merge(node, metrics)", metrics],
  [`logInfo("your `, logging]
]

/** Runs a program in a new folder, from which its imports must resolve. */
export const runServer = Effect.fnUntraced(function*(folder: string, program: string) {
  const [, scenario] = scenarios.find(([code]) => program.includes(code)) ?? assert.fail("this program has no scenario")
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  yield* Effect.scoped(scenario(folder, program))
  rmSync(folder, { recursive: true })
})
