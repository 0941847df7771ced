import { RunningClock } from "@effect-raft/testing"
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer, Scope, Stream } from "effect"
import { MemoryNetwork, MemoryStorage, RaftConfig, Replicated } from "effect-raft"
import { HttpRouter, HttpServerRequest, HttpServerRespondable, HttpServerResponse } from "effect/http"
import { Jobs, Lost, maxAttempts } from "../src/Jobs.ts"
import { routes } from "../src/Routes.ts"
import * as Worker from "../src/Worker.ts"

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

/** Starts an in-memory node that runs until `stop` or the end of the test. */
const start = Effect.fnUntraced(function*(id: string, initialMembers = members) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const node = Jobs.layer({ id, bootstrap: { members: initialMembers } }).pipe(
    // Fewer heartbeats make minutes of virtual time faster to simulate.
    Layer.provide(RaftConfig.layer({ heartbeatInterval: 250 })),
    Layer.provide(Layer.fresh(MemoryStorage.layer)),
    Layer.provide(MemoryNetwork.layerTransport)
  )
  const services = yield* Layer.buildWithScope(node, scope)
  return { services, jobs: Context.get(services, Jobs), stop: Scope.close(scope, Exit.void) }
})

const cluster = Effect.all([start("n1"), start("n2"), start("n3")])

const inMemory = Effect.provide([MemoryNetwork.layer(), RunningClock.layer])

const millis = 10_000

describe("a job", () => {
  it.effect("is enqueued once, even if it is sent to several nodes", () =>
    Effect.gen(function*() {
      const [one, two, three] = yield* cluster
      const order = { id: "mail-1", work: "write to Ada" }

      assert.isTrue(yield* one.jobs.Enqueue(order))
      assert.isFalse(yield* two.jobs.Enqueue(order))

      assert.deepStrictEqual(yield* three.jobs.Claim({ millis }), { ...order, attempt: 1 })
      assert.isNull(yield* one.jobs.Claim({ millis }))
    }).pipe(inMemory))

  it.effect("goes to another worker when its lease expires, and the first worker gets `Lost`", () =>
    Effect.gen(function*() {
      const [{ jobs }] = yield* cluster
      yield* jobs.Enqueue({ id: "a", work: "" })
      const first = yield* jobs.Claim({ millis })

      yield* Effect.sleep("9 seconds")
      assert.isFalse(yield* jobs.HasWork())
      yield* Effect.sleep("3 seconds")
      const second = yield* jobs.Claim({ millis })

      assert.deepStrictEqual([first?.attempt, second?.attempt], [1, 2])
      assert.deepStrictEqual(yield* Effect.flip(jobs.Complete({ id: "a", attempt: 1 })), new Lost())
      yield* jobs.Complete({ id: "a", attempt: 2 })
      assert.strictEqual((yield* jobs.Find({ id: "a" }))?.state, "done")
    }).pipe(inMemory))

  it.effect("that fails is retried with backoff up to the attempt limit, and later removed", () =>
    Effect.gen(function*() {
      const { jobs } = yield* start("n1", members.slice(0, 1))
      yield* jobs.Enqueue({ id: "a", work: "" })
      for (let attempt = 1; attempt <= maxAttempts; attempt++) {
        assert.strictEqual((yield* jobs.Claim({ millis }))?.attempt, attempt)
        yield* jobs.Fail({ id: "a", attempt })
        assert.isNull(yield* jobs.Claim({ millis }))
        yield* Effect.sleep("20 seconds")
      }

      assert.isNull(yield* jobs.Claim({ millis }))
      assert.strictEqual((yield* jobs.Find({ id: "a" }))?.state, "failed")
      yield* Effect.sleep("10 minutes")
      assert.isNull(yield* jobs.Find({ id: "a" }))
    }).pipe(inMemory))
})

const client = Replicated.client([Jobs], { members }).pipe(Layer.provide(MemoryNetwork.layerTransport))

describe("a remote worker", () => {
  it.effect("runs all jobs, even when a node stops", () =>
    Effect.gen(function*() {
      const nodes = yield* cluster
      const done: Array<string> = []
      const perform = ({ id }: Worker.Task) => Effect.sync(() => void done.push(id))
      yield* Worker.run(perform).pipe(Effect.provide(client), Effect.forkChild)

      for (const [i, node] of nodes.entries()) {
        yield* node.jobs.Enqueue({ id: `job-${i}`, work: "" })
        yield* Effect.sleep("5 seconds")
        if (i === 0) yield* node.stop
      }
      assert.deepStrictEqual(done, ["job-0", "job-1", "job-2"])
    }).pipe(inMemory))

  it.effect("reports a finished job as soon as there is a leader again", () =>
    Effect.gen(function*() {
      const [{ jobs }] = yield* cluster
      const network = yield* MemoryNetwork.MemoryNetwork
      const done: Array<string> = []
      const perform = ({ id }: Worker.Task) =>
        Effect.andThen(network.partition([["n1"], ["n2"], ["n3"]]), Effect.sync(() => void done.push(id)))
      yield* Worker.run(perform).pipe(Effect.provide(client), Effect.forkChild)

      yield* jobs.Enqueue({ id: "a", work: "" })
      yield* Effect.sleep("20 seconds")
      yield* network.heal
      yield* Effect.sleep("10 seconds")
      assert.strictEqual((yield* jobs.Find({ id: "a" }))?.state, "done")
      yield* Effect.sleep("2 minutes")
      assert.deepStrictEqual(done, ["a"])
    }).pipe(inMemory))

  it.effect("releases its job when it is interrupted", () =>
    Effect.gen(function*() {
      const [{ jobs }] = yield* cluster
      yield* jobs.Enqueue({ id: "a", work: "" })
      const worker = yield* Worker.run(() => Effect.never).pipe(Effect.provide(client), Effect.forkChild)
      yield* Effect.sleep("5 seconds")
      assert.strictEqual((yield* jobs.Find({ id: "a" }))?.state, "claimed")
      yield* Fiber.interrupt(worker)
      yield* Effect.sleep("5 seconds")
      assert.strictEqual((yield* jobs.Claim({ millis }))?.attempt, 2)
    }).pipe(inMemory))
})

StateMachineTest.suite("the queue", {
  machine: Jobs.layer.machine,
  commands: [
    Jobs.encodeCommand("Enqueue", { id: "a", work: "1" }),
    Jobs.encodeCommand("Enqueue", { id: "b", work: "2" }),
    Jobs.encodeCommand("Claim", { millis }),
    Jobs.encodeCommand("Fail", { id: "a", attempt: 1 }),
    Jobs.encodeCommand("Claim", { millis }),
    Jobs.encodeCommand("Complete", { id: "b", attempt: 1 }),
    Jobs.encodeCommand("Complete", { id: "c", attempt: 1 })
  ],
  queries: [{ tag: "Find", payload: { id: "a" } }, { tag: "HasWork", payload: {} }]
})

describe("a snapshot from the first version", () => {
  it.effect("is restored with its jobs still waiting", () =>
    Effect.gen(function*() {
      const job = { work: "", index: 3, attempts: 0, state: "waiting", until: null }
      const snapshot = new TextEncoder().encode(JSON.stringify([["a", job]]))
      const machine = yield* Jobs.layer.machine
      yield* machine.restore(Stream.succeed(snapshot))
      assert.isTrue(yield* machine.read({ tag: "HasWork", payload: {} }, 3))
    }))
})

describe("the routes", () => {
  it.effect("enqueue a job and return its state", () =>
    Effect.gen(function*() {
      const [{ services }] = yield* cluster
      const handle = yield* HttpRouter.toHttpEffect(routes)
      const send = (method: string, path: string, body: string | Uint8Array<ArrayBuffer> | null = null) => {
        const request = HttpServerRequest.fromWeb(new Request(`http://n1${path}`, { method, body }))
        return Effect.scoped(handle).pipe(
          // Like the server, converts unhandled errors to their own responses.
          Effect.catch((error) =>
            HttpServerRespondable.toResponseOrElse(error, HttpServerResponse.empty({ status: 500 }))
          ),
          Effect.provideService(HttpServerRequest.HttpServerRequest, request),
          Effect.provideContext(services),
          Effect.map(({ status }) => status)
        )
      }

      assert.strictEqual(yield* send("GET", "/ready"), 200)
      assert.strictEqual(yield* send("PUT", "/jobs/a", "write to Ada"), 201)
      assert.strictEqual(yield* send("PUT", "/jobs/a", "write to Ada"), 200)
      assert.strictEqual(yield* send("GET", "/jobs/a"), 200)
      assert.strictEqual(yield* send("GET", "/jobs/b"), 404)
      assert.strictEqual(yield* send("PUT", "/jobs/b", "a".repeat(10_001)), 400)
      assert.strictEqual(yield* send("PUT", "/jobs/b", Uint8Array.of(0x4d, 0xfc)), 400)
      assert.strictEqual(yield* send("GET", "/jobs/b"), 404)
    }).pipe(inMemory))
})
