/** Runs each event of the guide's table against each kind of background work, on three nodes in virtual time. */
import { RunningClock, TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Clock, Duration, Effect, Fiber, Layer, Logger } from "effect"
import { MemoryNetwork, MemoryStorage, Raft } from "effect-raft"
import { once } from "node:events"
import { isComplete, sampleOf } from "../fixtures/completeRun.ts"
import * as Seeds from "../fixtures/Seeds.ts"
import { type Kind, kinds, type Services, type Worker } from "./Kinds.ts"

interface Run {
  readonly job: string
  readonly node: string
  readonly at: number
  end?: "succeeded" | "failed" | "interrupted"
}

interface Setup extends Partial<Pick<Worker, "jobs" | "timeout">> {
  /** `count` is the number of the job's run, from 1. */
  readonly handler: (run: Run, count: number) => Effect.Effect<unknown, unknown>
  readonly decodes?: (node: string) => ReadonlyArray<string> | undefined
}

class Trial {
  readonly runs: Array<Run> = []
  readonly logs: Array<{ readonly level: string; readonly text: string }> = []
  /** The nodes whose process a handler has asked to kill. */
  readonly dying = new Set<string>()
  cluster!: TestCluster.ScenarioCluster<Services>
  readonly kind: Kind

  constructor(kind: Kind) {
    this.kind = kind
  }

  runsOf = (job = "job") => this.runs.filter((run) => run.job === job)
  endsOf = (job = "job") => this.runsOf(job).map(({ end }) => end)
  logged = (level: string, pattern: RegExp) =>
    this.logs.filter((line) => line.level === level && pattern.test(line.text))
  onLeader = <A>(effect: Effect.Effect<A, unknown, Services | Raft.Raft>) =>
    Effect.orDie(this.cluster.leader.run(effect))

  until = (holds: () => unknown, seconds = 600) =>
    Effect.gen({ self: this }, function*() {
      for (let waited = 0; !holds(); waited += 100) {
        assert.isBelow(waited, 1000 * seconds, JSON.stringify([this.runs, this.logs.slice(-5)]))
        yield* Effect.sleep(100)
      }
    })

  crash = ({ node }: Run) => Effect.andThen(Effect.delay(Effect.sync(() => this.dying.add(node)), 300), Effect.never)

  /** Kills and restarts the processes that ask for it. */
  supervise = Effect.forever(Effect.gen({ self: this }, function*() {
    yield* Effect.sleep(20)
    for (const id of this.dying) {
      this.dying.delete(id)
      yield* this.cluster.node(id).kill
      yield* Effect.forkChild(Effect.delay(this.cluster.start(id), "2 seconds"))
    }
  }))

  /** Submits the jobs, and runs `body` once the first has started. */
  run(setup: Setup, body: () => Generator<Effect.Effect<unknown>, void, never>) {
    const { decodes, handler, jobs = ["job"], timeout } = setup
    const logger = Logger.make(({ cause, logLevel: level, message }) => {
      this.logs.push({ level, text: `${message} ${Cause.pretty(cause)}` })
    })
    const node = (options: Raft.Options) => {
      const execute = Effect.fnUntraced({ self: this }, function*(job: string) {
        const run: Run = { job, node: options.id, at: yield* Clock.currentTimeMillis }
        this.runs.push(run)
        yield* Effect.onExit(handler(run, this.runsOf(job).length), (exit) =>
          Effect.sync(() => {
            run.end = exit._tag === "Success" ? "succeeded" : Cause.hasInterrupts(exit.cause) ? "interrupted" : "failed"
          }))
      })
      const worker = { jobs, timeout, execute, decodes: decodes?.(options.id) }
      return Layer.provide(this.kind.node(worker, options), Logger.layer([logger])) as Layer.Layer<Raft.Raft | Services>
    }
    return TestCluster.scenario(node, (cluster) =>
      Effect.gen({ self: this }, function*() {
        this.cluster = cluster
        yield* Effect.forkScoped(this.supervise)
        yield* this.onLeader(this.kind.submit(jobs))
        yield* this.until(() => this.runs.length > 0 || decodes !== undefined)
        yield* Effect.gen(body)
      }), { seed: Seeds.first })
  }
}

const joinCancelled = Effect.flatMap(
  Effect.forkChild(Effect.never),
  (fiber) => Effect.andThen(Fiber.interrupt(fiber), Fiber.join(fiber))
)

const failures: Readonly<Record<string, Effect.Effect<unknown, unknown>>> = {
  fails: Effect.fail("no route to the mail server"),
  throws: Effect.die(new Error("a bug")),
  "times out": Effect.never,
  "interrupts itself": joinCancelled
}

const gaveUp = /gave up on|is stuck/

describe.each(Object.entries(kinds))("%s", (name, kind) => {
  const test = (title: string, make: (trial: Trial) => Effect.Effect<void>) =>
    it.effect(title, () => make(new Trial(kind)))

  // The sample gives each of the two queues, and each way to take jobs, all four failures.
  const column = Number(name.includes("SqlQueue")) + Number(name.includes("worker"))
  /** Declares a test that the sample runs for each queue and each way to take jobs, but not for each pair. */
  const sampled = (offset: number): typeof test =>
    isComplete || !kind.isQueue || column % 2 === offset ? test : () => {}

  for (const [event, failure] of sampleOf(Object.entries(failures), kind.isQueue ? 2 : 1, column)) {
    test(`a handler that ${event} uses up its attempts, is reported once, and can be retried`, (trial) => {
      let isFixed = false
      return trial.run({ timeout: 1000, handler: () => isFixed ? Effect.void : failure }, function*() {
        yield* trial.until(() => trial.logged("Error", gaveUp).length > 0)
        const [first, second, third, ...more] = trial.runsOf().map(({ at }) => at)
        assert.deepStrictEqual([second! - first! >= 2000, third! - second! >= 2000, more], [true, true, []])
        yield* Effect.sleep("30 seconds")
        const errors = trial.logged("Error", /./).map(({ text }) => text)
        assert.lengthOf(errors, 1, errors.join())
        assert.match(errors[0]!, event === "fails" ? /jobs?\b.*no route to the mail server/s : /jobs?\b/)
        if (kind.failures !== undefined) {
          assert.deepStrictEqual([trial.runs.length, (yield* trial.onLeader(kind.failures)).length], [3, 1])
        }
        isFixed = true
        yield* Effect.andThen(trial.onLeader(kind.retry), Effect.sleep("90 seconds"))
        assert.deepStrictEqual(trial.endsOf().filter((end) => end === "succeeded"), ["succeeded"])
        if (kind.failures !== undefined) assert.isEmpty(yield* trial.onLeader(kind.failures))
      })
    })
  }

  test("a job that kills its process is given up, and charges other work at most once", (trial) => {
    const healthy = ["a", "b", "c", "d", "e", "f", "g"]
    const handler = (run: Run) => run.job === "huge" ? trial.crash(run) : Effect.sleep("2 seconds")
    return trial.run({ jobs: ["huge", ...healthy], handler }, function*() {
      yield* trial.until(() => trial.logged("Error", gaveUp).length > 0, 900)
      yield* Effect.sleep("4 minutes")
      assert.lengthOf(trial.runsOf("huge"), kind.maxDeaths)
      assert.lengthOf(trial.logged("Error", /its process died/), 1)
      for (const job of healthy) {
        assert.isAtMost(trial.runsOf(job).length, 2, job)
        assert.strictEqual(trial.endsOf(job).at(-1), "succeeded")
      }
    })
  })

  sampled(0)("a job that blocks its process beyond the lease is given up", (trial) => {
    const blocked = new Set<string>()
    const handler = ({ node }: Run) =>
      Effect.andThen(Effect.delay(Effect.sync(() => blocked.add(node)), 300), Effect.never)
    const isReported = () => trial.logged("Error", gaveUp).length > 0
    return trial.run({ handler }, function*() {
      while (!isReported()) {
        yield* trial.until(() => blocked.size > 0 || isReported())
        for (const id of blocked) {
          blocked.delete(id)
          yield* trial.cluster.node(id).pause
          // Only one node may be paused at a time, so this one resumes when the next attempt starts.
          const [count, end] = [trial.runs.length, (yield* Clock.currentTimeMillis) + 130_000]
          while (trial.runs.length === count && (yield* Clock.currentTimeMillis) < end) yield* Effect.sleep(100)
          yield* trial.cluster.resume(id)
        }
      }
      assert.lengthOf(trial.runs, kind.maxDeaths)
    })
  })

  sampled(1)(
    "a run that loses its lease is interrupted, and a warning names it",
    (trial) =>
      trial.run({ handler: () => Effect.sleep("3 minutes") }, function*() {
        yield* trial.cluster.node(trial.runs[0]!.node).isolate
        yield* Effect.sleep("150 seconds")
        assert.deepStrictEqual(trial.endsOf(), ["interrupted", undefined])
        assert.isNotEmpty(trial.logged("Warn", /jobs? (lost its lease|is waiting to reacquire its lock)/))
        yield* Effect.andThen(trial.cluster.heal, Effect.sleep("3 minutes"))
        assert.deepStrictEqual(trial.endsOf(), ["interrupted", "succeeded"])
      })
  )

  test("a shutdown waits for a short run, and records its success", (trial) =>
    trial.run({ handler: () => Effect.sleep("4 seconds") }, function*() {
      yield* Effect.andThen(trial.cluster.node(trial.runs[0]!.node).stop, Effect.sleep("3 minutes"))
      assert.deepStrictEqual(trial.endsOf(), ["succeeded"])
    }))

  /** More shutdowns than a job has attempts, or may kill processes. */
  const shutdowns = Seeds.amount(12, 12, kind.maxDeaths + 1)

  test("a shutdown releases a long run after five seconds, and counts no attempt", (trial) =>
    trial.run({ handler: (_, count) => count > shutdowns ? Effect.void : Effect.never }, function*() {
      for (let count = 1; count <= shutdowns; count++) {
        const { node } = trial.runs[count - 1]!
        const [took] = yield* Effect.timed(trial.cluster.node(node).stop)
        assert.closeTo(Duration.toMillis(took), 5500, 600)
        yield* Effect.andThen(trial.cluster.start(node), trial.until(() => trial.runs.length > count, 5))
      }
      assert.deepStrictEqual([trial.endsOf().at(-1), trial.logged("Error", /./)], ["succeeded", []])
    }))

  if (kind.isQueue) {
    sampled(0)("a shutdown starts no new job, and its workers share one shutdownTimeout", (trial) => {
      const jobs = Array.from({ length: 60 }, (_, index) => `job ${index}`)
      const handler = ({ job }: Run) => Effect.sleep(Number(job.slice(4)) % 2 === 0 ? "2 seconds" : "20 seconds")
      return trial.run({ jobs, handler }, function*() {
        const since = yield* Effect.delay(Clock.currentTimeMillis, 1000)
        yield* trial.cluster.node("n1").stop
        assert.isBelow((yield* Clock.currentTimeMillis) - since, 6500)
        assert.isEmpty(trial.runs.filter(({ at, node }) => node === "n1" && at > since))
        yield* Effect.sleep("2 minutes")
        assert.sameMembers(trial.runs.filter(({ end }) => end === "succeeded").map(({ job }) => job), jobs)
      })
    })

    test("a new job does not wait behind the long jobs of a dead process", (trial) => {
      const jobs = Array.from({ length: 24 }, (_, index) => `job ${index}`)
      return trial.run(
        { jobs, handler: ({ job }) => job === "new" ? Effect.void : Effect.sleep("4 minutes") },
        function*() {
          yield* Effect.sleep(1000)
          for (const id of ["n1", "n2", "n3"]) yield* trial.cluster.node(id).kill
          for (const id of ["n1", "n2"]) yield* trial.cluster.start(id)
          const commitIndex = trial.onLeader(Raft.Raft.use(({ status }) => Effect.map(status, (it) => it.commit)))
          const before = yield* Effect.delay(commitIndex, "130 seconds")
          // The jobs that wait for their turn cost no writes.
          assert.isBelow((yield* Effect.delay(commitIndex, "30 seconds")) - before, 10)
          yield* trial.onLeader(kind.submit(["new"]))
          yield* trial.until(() => trial.runsOf("new").length > 0, 6)
        }
      )
    })

    sampled(1)("a job that this version cannot decode waits for a newer one", (trial) => {
      let upgraded: string | undefined
      return trial.run(
        { handler: () => Effect.void, decodes: (node) => node === upgraded ? undefined : [] },
        function*() {
          yield* trial.until(() => trial.logged("Warn", /jobs will retry .* cannot decode/).length > 0)
          upgraded = "n1"
          yield* Effect.all([
            trial.cluster.node("n1").stop,
            trial.cluster.node("n2").stop,
            trial.cluster.node("n3").stop
          ])
          yield* Effect.forEach(["n1", "n2"], (id) => (upgraded = id, trial.cluster.start(id)))
          yield* trial.until(() => trial.endsOf().includes("succeeded"))
        }
      )
    })

    sampled(0)(
      "a job that no version can decode is given up",
      (trial) =>
        trial.run({ handler: () => Effect.void, decodes: () => [] }, function*() {
          yield* Effect.sleep("30 seconds")
          assert.lengthOf(trial.logged("Warn", /cannot decode/), 2)
          assert.lengthOf(trial.logged("Error", /gave up.*cannot decode/s), 1)
        })
    )
  }

  if (!kind.isQueue) {
    test("a short job waits half a minute at most for a long one that has died with it", (trial) => {
      const handler = ({ job }: Run, count: number) => job === "short" && count > 1 ? Effect.void : Effect.never
      return trial.run({ jobs: ["a", "b", "c", "short"], handler }, function*() {
        yield* Effect.sleep(1000)
        for (const id of ["n1", "n2", "n3"]) yield* trial.cluster.node(id).kill
        for (const id of ["n1", "n2"]) yield* trial.cluster.start(id)
        yield* trial.until(() => trial.runs.length === 8, 45)
      })
    })
  }

  if (kind.takesPromises) {
    it.effect("a promise gets a signal that a timeout aborts, and its rejection is an attempt", () =>
      Effect.gen(function*() {
        const events: Array<string> = []
        const execute = async (_: string, signal: AbortSignal) => {
          const count = events.push("started")
          if (count === 1) await once(signal, "abort").then(() => events.push("aborted"))
          if (count === 3) throw new Error("rejected")
        }
        const node = kind.node(
          { jobs: ["job"], timeout: 1000, execute },
          { id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } }
        ).pipe(
          Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
          Layer.provide([MemoryNetwork.layer(), Logger.layer([]), RunningClock.layer])
        ) as Layer.Layer<Raft.Raft | Services>
        yield* Effect.provide(Effect.andThen(kind.submit(["job"]), Effect.sleep("2 minutes")), node)
        assert.deepStrictEqual(events, ["started", "aborted", "started", "started"])
      }))
  }
})
