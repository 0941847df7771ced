/** Lets callers work in bursts, as the lines of the standard input say: see `Bursts.ts`. */
import { Console, Effect, Stream } from "effect"
import { createInterface } from "node:readline"
import * as Profile from "../Profile.ts"
import * as Load from "./Load.ts"

/** Tells the benchmark that this program is the one to ask. */
export const sayReady = Console.log(JSON.stringify({ isReady: true }))

/** Carries out orders until the input ends. `works` has one call of each kind. */
export const serve = <E, R>(works: Readonly<Record<string, Effect.Effect<unknown, E, R>>>) =>
  Stream.runForEach(
    Stream.orDie(Stream.fromAsyncIterable(createInterface({ input: process.stdin }), (error) => error)),
    Effect.fnUntraced(function*(line) {
      const [work = "", callers, milliseconds, profile] = line.split(" ")
      const call = works[work] ?? (yield* Effect.die(new Error(`there is no work ${work}`)))
      const run = Load.run(Number(callers), Number(milliseconds), call)
      const [load, hottest] = profile === undefined ? [yield* run, undefined] : yield* Profile.during(run)
      yield* Console.log(JSON.stringify({ ...load, hottest }))
    })
  )
