/**
 * Finds payloads that the new version allows but that would block a node on the old version.
 *
 * Members advertise their commands and most fields, but not the values that a field allows. If the new version adds a
 * value to an enum, for example, the admission check may let that value into the log.
 */
import type { Obstacle } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import type * as SchemaAST from "effect/SchemaAST"
import { boundaryValues } from "./boundaryValues.ts"
import { type Payloads, type Step, Writer } from "./randomCommands.ts"
import type { Versions } from "./upgrade.ts"

/** The number of random payloads per command. */
const count = 100

/** The limits on the boundary values per command: their number, and the total length of their JSON. */
const [maxVariants, maxCharacters] = [5000, 32 * 1024 * 1024]

/** The maximum number of JSON characters in a message. */
const maxShown = 500

interface Options {
  readonly payloads?: Payloads
  readonly seed?: number
}

/** Yields the samples. If the old schema `ast` is given, also yields variants with values near that schema's limits. */
function* withBoundaries(samples: ReadonlyArray<Step>, ast: SchemaAST.AST | undefined): Iterable<Step> {
  yield* samples
  const [first] = samples
  if (first === undefined || ast === undefined) return
  let [variants, characters] = [0, 0]
  for (const json of boundaryValues(ast, samples.map((sample) => sample.json))) {
    const step = first.writer.rewrite(first, json)
    if (step !== undefined) yield step
    characters += JSON.stringify(json).length
    if (++variants >= maxVariants || characters >= maxCharacters) return
  }
}

/**
 * Generates commands for the new version, and describes the first that the old version rejects. Skips rejections for
 * which `isRelevant` returns false.
 */
const findRejected = Effect.fnUntraced(function*(
  { after, before }: Versions,
  { payloads = {}, seed = 1 }: Options,
  isRelevant: (bytes: Uint8Array, obstacle: Obstacle) => boolean
) {
  const older = (yield* before.machine).checkFor?.([])
  const writer = new Writer(after)
  for (const name of writer.names) {
    const samples = yield* writer.generate(name, { count, payloads, seed })
    const ast = Object.hasOwn(payloads, name) ? undefined : before.payloads[name]?.ast
    for (const { bytes, json } of withBoundaries(samples, ast)) {
      const obstacle = older?.obstacle(bytes)
      if (obstacle === undefined || !isRelevant(bytes, obstacle)) continue
      const text = JSON.stringify(json)
      return {
        what: `\n\n  ${name} ${text.length > maxShown ? `${text.slice(0, maxShown)}...` : text}\n\n${obstacle.reason}`,
        advice: `list the payloads that callers do send: { payloads: { ${JSON.stringify(name)}: [...] } }`
      }
    }
  }
  return undefined
})

/** Dies if an upgraded node would append a command that the old version cannot apply. */
export const checkNewValues = Effect.fnUntraced(function*(versions: Versions, options: Options) {
  const newer = (yield* versions.after.machine).checkFor?.([{
    id: "older",
    attributes: versions.before.attributes ?? {}
  }])
  const found = yield* findRejected(versions, options, (bytes) => newer?.obstacle(bytes) === undefined)
  if (found === undefined) return
  const message = `a node on the old version stops applying after${found.what}. Add a new command for this payload. ` +
    `If no caller sends it before all members are upgraded, ${found.advice}`
  return yield* Effect.die(new Error(message))
})

/**
 * Returns the reason if a payload would prevent a rollback. Considers only new values and omitted fields, not new
 * commands or new fields.
 */
export const rollbackObstacle = (versions: Versions, options: Options): Effect.Effect<string | undefined> =>
  Effect.map(
    findRejected(versions, options, (_, { isFinal }) => isFinal === true),
    (found) =>
      found &&
      `a node that is rolled back stops applying entries after${found.what}. If no caller sends it, ${found.advice}`
  )
