/**
 * Finds payloads that one version allows but that would block a node on the other version.
 *
 * Members advertise their commands and most fields, but not the values that a field allows. If the new version adds a
 * value to an enum, for example, the admission check may let that value into the log. If the new version tightens a
 * check, the log may already contain a value that fails the check.
 */
import { schemasIn } from "effect-raft/integration/JsonCodec"
import type { Description } from "effect-raft/Replicated"
import { CommandUnsupported } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import type * as SchemaAST from "effect/SchemaAST"
import { type Payloads, type Step, Writer } from "./randomCommands.ts"
import type { Versions } from "./upgrade.ts"
import { type Boundaries, boundariesOf, boundaryValues } from "./values/boundaryValues.ts"
import { fieldsIn, omitFields } from "./values/jsonVariants.ts"

/** The number of random payloads for a command: 20 for each member of a union or enum, from 100 to 10,000. */
const countFor = (root: SchemaAST.AST): number => {
  const sizeOf = (ast: SchemaAST.AST) =>
    ast._tag === "Union" ? ast.types.length : ast._tag === "Enum" ? ast.enums.length : 0
  const members = [...schemasIn(root)].reduce((sum, ast) => sum + sizeOf(ast), 0)
  return Math.min(10_000, Math.max(100, 20 * members))
}

/** The maximum number and total JSON length of a command's variants. Each set of boundaries has its own budget. */
const maxVariants = 5000
const maxCharacters = 64 * 1024 * 1024

/** The maximum number of JSON characters in an error message. */
const maxShown = 500

interface Options {
  readonly payloads?: Payloads
  readonly seed?: number
}

/** Removes from each sample the fields that only the schema `source` declares. Drops samples that become invalid. */
const withoutNewFields = (samples: ReadonlyArray<Step>, source: SchemaAST.AST, reader: SchemaAST.AST) => {
  const known = new Set(fieldsIn(reader))
  const added = fieldsIn(source).filter((name) => !known.has(name))
  return samples.flatMap((step) => step.writer.rewrite(step, omitFields(step.json, added)) ?? [])
}

/** Yields the samples, and their valid variants with a value at one of the boundaries. */
function* withBoundaries(
  ast: SchemaAST.AST,
  samples: ReadonlyArray<Step>,
  all: ReadonlyArray<Boundaries>
): Iterable<Step> {
  yield* samples
  const [first] = samples
  if (first === undefined) return
  for (const boundaries of all) {
    let variants = 0
    let characters = 0
    for (const json of boundaryValues(ast, boundaries, samples.map((sample) => sample.json))) {
      const step = first.writer.rewrite(first, json)
      if (step !== undefined) yield step
      characters += JSON.stringify(json).length
      if (++variants >= maxVariants || characters >= maxCharacters) break
    }
  }
}

/**
 * Generates commands for the version `source`, and describes the first of each name that the version `reader` rejects.
 * Skips rejections for which `isRelevant` returns false.
 */
const findRejected = Effect.fnUntraced(function*(
  source: Description,
  reader: Description,
  { payloads = {}, seed = 1 }: Options,
  isRelevant: (bytes: Uint8Array) => Effect.Effect<boolean>
) {
  const admission = (yield* reader.machine).checkFor?.([])
  const writer = new Writer(source)
  const found: Array<{ readonly name: string; readonly what: string; readonly advice: string }> = []
  const isAccepted = ({ bytes }: Step) => admission?.obstacle(bytes) === undefined
  for (const [name, { ast }] of Object.entries(source.payloads)) {
    const other = reader.payloads[name]?.ast
    // Optimization: skip a schema that both versions import from the same library, such as the stores.
    if (other === ast) continue
    // Members advertise their commands, and a node fetches the state at one that it lacks.
    if (other === undefined) continue
    const options = { count: countFor(ast), payloads, seed }
    let samples = yield* writer.generate(name, options)
    const isVaried = writer.givenFor(name, payloads) === undefined
    if (isVaried && !samples.every(isAccepted)) {
      // A rejection for a new field hides any other reason, so add samples without new fields. Accepted samples go
      // first, because only the first few samples are moved to the boundaries.
      const ofReader = yield* Effect.catchDefect(new Writer(reader).generate(name, options), () => Effect.succeed([]))
      const all = [
        ...samples,
        ...withoutNewFields(samples, ast, other),
        ...ofReader.flatMap((step) => writer.rewrite(step, step.json) ?? [])
      ]
      samples = [...all.filter(isAccepted), ...all.filter((step) => !isAccepted(step))]
    }
    const boundaries = isVaried ? boundariesOf(ast, other) : []
    for (const { bytes, json } of withBoundaries(ast, samples, boundaries)) {
      const obstacle = admission?.obstacle(bytes)
      if (obstacle === undefined || !(yield* isRelevant(bytes))) continue
      const text = JSON.stringify(json)
      found.push({
        name,
        what: `\n\n  ${name} ${text.length > maxShown ? `${text.slice(0, maxShown)}...` : text}\n\n${obstacle.reason}`,
        advice: `list the payloads that callers do send: { payloads: { ${JSON.stringify(name)}: [...] } }`
      })
      break
    }
  }
  return found
})

/** A payload that one version allows and the other rejects. */
export interface Rejection {
  /** The command's name in the log. */
  readonly name: string
  readonly what: string
  /** What to do instead of declaring an edit, if the payload never occurs. */
  readonly alternative: string
}

/** Finds the commands that the old version may have logged, and that the new version cannot apply. */
export const replayObstacles = Effect.fnUntraced(function*({ after, before }: Versions, options: Options) {
  const machine = yield* after.machine
  yield* machine.agree?.(machine.abilities?.filter((each) => !each.startsWith("-")) ?? []) ?? Effect.void
  let index = 1
  // Confirm each rejection by applying the command. The admission check also rejects commands that a node can still
  // apply, such as postponed ones.
  const blocks = (payload: Uint8Array) =>
    Effect.map(
      machine.apply([{ payload, position: { term: 1, index: ++index }, now: 0 }]),
      ([reply]) => reply instanceof CommandUnsupported
    )
  const found = yield* findRejected(before, after, options, blocks)
  return found.map(({ advice, name, what }): Rejection => ({
    name,
    what: `a node on the new version stops applying after${what}`,
    alternative: `If no log contains such a payload of ${name} and no caller sends it, ${advice}`
  }))
})

/**
 * Finds the commands that a node on the new version admits, and that a member on the old version cannot apply. That
 * member stops at each such command, in an upgrade and in a rollback.
 */
export const admissionObstacles = Effect.fnUntraced(function*({ after, before }: Versions, options: Options) {
  const check = (yield* after.machine).checkFor?.([{ id: "older", attributes: before.attributes ?? {} }])
  const found = yield* findRejected(
    after,
    before,
    options,
    (bytes) => Effect.succeed(check?.obstacle(bytes) === undefined)
  )
  return found.map(({ advice, name, what }): Rejection => ({
    name,
    what: `a node on the old version stops applying after${what}`,
    alternative: `If no caller sends such a payload of ${name} while a member runs the old version, ${advice}`
  }))
})
