/** Runs the load bursts requested on stdin; see `Bursts.ts`. */
import { Console, Effect, Stream } from "effect"
import { createInterface } from "node:readline"
import * as Profile from "../Profile.ts"
import * as Load from "./Load.ts"

/** Signals to the benchmark runner that this process accepts burst requests. */
export const signalReady = Console.log(JSON.stringify({ isReady: true }))

/** Serves requests until stdin ends. `works` maps each workload to one call, and `count` runs a query. */
export const serve = <E, R>(
  works: Readonly<Record<string, Effect.Effect<unknown, E, R>>>,
  count?: (query: string) => Effect.Effect<number, E, R>
) =>
  Stream.runForEach(
    Stream.orDie(Stream.fromAsyncIterable(createInterface({ input: process.stdin }), (error) => error)),
    Effect.fnUntraced(function*(line) {
      const [work = "", pace = "", milliseconds, profile] = line.split(" ")
      if (work === "count" && count !== undefined) {
        return yield* Console.log(JSON.stringify({ operations: yield* count(line.slice("count ".length)) }))
      }
      const call = works[work] ?? (yield* Effect.die(new Error(`unknown workload ${work}`)))
      const run = (pace.endsWith("/s") ? Load.atRate : Load.run)(Number.parseFloat(pace), Number(milliseconds), call)
      const [load, hottest] = profile === undefined ? [yield* run, undefined] : yield* Profile.during(run)
      yield* Console.log(JSON.stringify({ ...load, hottest }))
    })
  )
