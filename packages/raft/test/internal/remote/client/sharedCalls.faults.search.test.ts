/** Compares what concurrent callers of a part learn with what the members have run, on a faulty network. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Option, Random } from "effect"
import { Busy } from "effect-raft/RaftError"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import * as VirtualTime from "../../../../../../test/fixtures/VirtualTime.ts"
import { endOf, start } from "./TappedPart.ts"

const below = (limit: number) => Random.nextIntBetween(0, limit, { halfOpen: true })

const pick = <A>(items: ReadonlyArray<A>) => Effect.map(below(items.length), (at) => items[at]!)

const callers = Array.from({ length: 16 }, (_, at) => at)

it.effect.each(Seeds.several(10, 100, 2))(
  "every outcome agrees with what the members ran (seed %i)",
  (seed) =>
    Effect.gen(function*() {
      /** The members that ran each body, apart from those that rejected it. */
      const runs = new Map<string, Array<string>>()
      let running = 0
      const handle = Effect.fnUntraced(function*(body: string, member: string) {
        if ((yield* below(20)) === 0) return yield* new Busy({ retryAfter: yield* pick([10, 3000]) })
        runs.set(body, [...runs.get(body) ?? [], member])
        running++
        const millis = yield* pick([0, 0, 0, 0, 5, 5, 30, 30, 200, 1500])
        yield* Effect.ensuring(Effect.sleep(millis), Effect.sync(() => running--))
        return body.endsWith("die") ? yield* Effect.die(new Error(body)) : `${body} on ${member}`
      })
      const { cluster, request, wire } = yield* start(handle, { network: { seed }, requestTimeout: 2500 })
      const { network } = cluster
      const checks: Array<() => void> = []
      const ends = new Set<string>()

      const call = Effect.fnUntraced(function*(name: string) {
        const body = name + (yield* pick([...Array<string>(30).fill(""), " die"]))
        const isRepeatable = yield* Random.nextBoolean
        const patience = yield* pick([0, 3, 50, ...Array<number>(17).fill(60_000)])
        const exit = yield* Effect.timeoutOption(Effect.exit(request(body, { isRepeatable })), patience)
        if (Option.isNone(exit)) assert.isBelow(patience, 60_000, `${body} has hung`)
        const end = Option.isNone(exit) ? "interrupted" : Exit.isSuccess(exit.value) ? "ok" : endOf(exit.value)
        ends.add(end)
        checks.push(() => {
          const ran = runs.get(body) ?? []
          if (!isRepeatable) assert.isAtMost(ran.length, 1, body)
          if (Option.isSome(exit) && Exit.isSuccess(exit.value)) {
            const response = exit.value.value
            assert.strictEqual(response.body, `${body} on ${response.member}`)
            if (!response.isRepeat) assert.deepStrictEqual(ran, [response.member], body)
          } else if (end === "defect") assert.match(body, /die$/)
          else if (end !== "Unknown" && end !== "interrupted") assert.isEmpty(ran, `${body} failed with ${end}`)
        })
      })

      const fault = Effect.gen(function*() {
        const id = yield* pick(["n1", "n2", "n3", wire.requests.at(-1)?.to ?? "n1", wire.requests.at(-1)?.to ?? "n1"])
        const isDown = yield* Random.nextBoolean
        yield* network.change({ loss: yield* pick([0, 0.03]), duplication: 0.1, reorder: 0.2, delay: [0, 10] })
        yield* Effect.sleep(yield* below(1500))
        if (isDown) wire.edit = (request, to) => to === id ? "refuse" : request
        else yield* network.isolate(id)
        yield* Effect.sleep(yield* below(2000))
        wire.edit = (request) => request
        yield* network.heal
      })
      const faults = yield* Effect.forkChild(Effect.forever(fault))
      const round = (at: number) => Effect.forEach(callers, (who) => call(`${at}.${who}`), { concurrency: "unbounded" })
      // The rounds overlap, and each starts its calls together.
      const rounds = Array.from({ length: 40 }, (_, at) => Effect.delay(round(at), 300 * at))
      const work = yield* Effect.forkChild(Effect.all(rounds, { concurrency: "unbounded" }))
      while (work.pollUnsafe() === undefined) yield* VirtualTime.pass(500)
      yield* Fiber.join(work)
      yield* Fiber.interrupt(faults)
      yield* VirtualTime.pass(2000)

      for (const check of checks) check()
      assert.strictEqual(running, 0)
      assert.includeMembers([...ends], ["ok", "Unknown", "interrupted"])
      assert.isAbove(wire.requests.filter(({ calls }) => calls !== undefined).length, 40)
    }).pipe(Random.withSeed(seed), Effect.provide(VirtualTime.layer))
)
