/** A service whose state is a map of any size, with helpers for in-memory measurements. */
import { Effect, HashMap, Option, Schema } from "effect"
import { Replicated } from "effect-raft"

export class Store extends Replicated.Service<Store>()("bench/Store", {
  state: Schema.HashMap(Schema.Int, Schema.Int),
  commands: { Put: Replicated.command({ payload: { key: Schema.Int }, success: Schema.Void }) },
  queries: { Get: Replicated.query({ payload: { key: Schema.Int }, success: Schema.Int }) }
}) {
  /** A layer whose initial map has `size` entries. */
  static readonly holding = (size: number) =>
    Store.toLayer(HashMap.fromIterable(upTo(size).map((key) => [key, key] as const)), {
      Put: (all, { key }, { index }) => [HashMap.set(all, key, index), undefined],
      Get: (all, { key }) => Option.getOrElse(HashMap.get(all, key), () => 0)
    })
}

export const upTo = (size: number): ReadonlyArray<number> => Array.from({ length: size }, (_, key) => key)

export const named = (count: number): string => count.toLocaleString("en-US")

/** Prints a result as a JSON line. */
export const report = (what: string, unit: string, value: number): void =>
  console.log(JSON.stringify({ what, unit, value }))

const commands = 1000

/** Runs commands sequentially after a warm-up, and prints the CPU time per command. */
export const measure = Effect.fnUntraced(function*<E>(what: string, put: (key: number) => Effect.Effect<void, E>) {
  for (let key = 0; key < commands; key++) yield* put(key)
  const before = process.cpuUsage()
  for (let key = 0; key < commands; key++) yield* put(key)
  const { system, user } = process.cpuUsage(before)
  report(what, "CPU time per command in µs", (system + user) / commands)
})
