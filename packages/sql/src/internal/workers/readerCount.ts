/** The `readers` setting: the size of the reader pool. */
import * as Environment from "effect-raft/Environment"
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"
import { availableParallelism } from "node:os"
import { memoryLimit } from "../sqlite/integrity/memoryLimit.ts"

const memoryPerReader = 256 * 2 ** 20

/** At least two, so that one slow query does not block all others. */
export const byDefault = (): number =>
  Math.max(2, Math.min(4, availableParallelism(), Math.floor(memoryLimit() / memoryPerReader)))

const count: Environment.Kind<number> = {
  expected: "a whole number above 0",
  parse: (text) => /^[1-9]\d*$/.test(text) ? Number(text) : undefined
}

/** The option takes precedence over the environment. An invalid value is a defect. */
export const of = (option: number | undefined): Effect.Effect<number> => {
  if (option === undefined) {
    const setting = Config.withDefault(Environment.setting("RAFT_SQL_readers", count), byDefault())
    return Effect.orDie(Effect.andThen(Environment.check(["RAFT", "SQL"], ["readers"], true), setting))
  }
  return count.parse(String(option)) === undefined
    ? Effect.die(new RangeError(`readers is ${option}, but must be ${count.expected}`))
    : Effect.succeed(option)
}
