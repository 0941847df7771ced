/**
 * Finds payloads that the new version allows but that would block nodes still running the old version.
 *
 * Members advertise their commands and fields, but not the values that a field allows. The admission check therefore
 * lets a new value into the log.
 */
import * as Effect from "effect/Effect"
import { type Payloads, Writer } from "./randomCommands.ts"
import type { Versions } from "./upgrade.ts"

/** The number of random payloads per command. */
const count = 100

/** Dies if a node on the new version admits a payload that does not match the old version's schema. */
export const checkNewValues = Effect.fnUntraced(
  function*({ after, before }: Versions, payloads: Payloads, seed: number) {
    const older = (yield* before.machine).checkFor?.([])
    const newer = (yield* after.machine).checkFor?.([{ id: "older", attributes: before.attributes ?? {} }])
    const writer = new Writer(after)
    for (const name of writer.names.filter((each) => Object.hasOwn(before.payloads, each))) {
      for (const { bytes, json } of yield* writer.generate(name, { count, payloads, seed })) {
        const obstacle = older?.obstacle(bytes)
        if (obstacle?.isFinal !== true || newer?.obstacle(bytes) !== undefined) continue
        const message = `a node on the old version stops applying after\n\n  ${name} ${JSON.stringify(json)}\n\n` +
          `${obstacle.reason}. Add a new command for this payload. If no caller sends it before all members are ` +
          `upgraded, list the payloads that callers do send: { payloads: { ${JSON.stringify(name)}: [...] } }`
        return yield* Effect.die(new Error(message))
      }
    }
  }
)
