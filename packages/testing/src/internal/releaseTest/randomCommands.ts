/**
 * Generates the random commands that members append to the log during a rolling upgrade.
 *
 * Commands on unrelated data find few bugs, so each command reuses half of its strings and numbers from earlier
 * commands.
 */
import type * as Replicated from "effect-raft/Replicated"
import * as Realms from "effect-raft/shared/Realms"
import * as Text from "effect-raft/shared/Text"
import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import type * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import { isPrevious, tagOf } from "./commandVersions.ts"
import { freshValues, type MapGenerated, mapperOf } from "./values/generatedDefaults.ts"
import { replaceLeaves } from "./values/jsonVariants.ts"
import { pick } from "./values/randomChoice.ts"

/** Payloads, keyed by the command's name in the log. A name without a version covers all versions. */
export type Payloads = Readonly<Record<string, ReadonlyArray<unknown>>>

/** A command in the log. */
export interface Step {
  readonly name: string
  readonly json: unknown
  readonly bytes: Uint8Array
  /** The delay before the command, in milliseconds. `due` waits until the state's next scheduled change. */
  readonly delay: number | "due"
  readonly writer: Writer
  /** Whether the command can enter the log while some members run the old version. */
  readonly isShared: boolean
  /** Whether the restarted node fetches the state instead of applying the command. Default: if it lacks the command. */
  readonly isFetched?: boolean
  /**
   * The log index. It stays the same when other steps are removed, because later payloads may hold an ID that derives
   * from it. Default: it follows from the step's position.
   */
  readonly index?: number | undefined
  /** Whether the user gave the payload, with a value for each generated default. */
  readonly isExplicit?: boolean | undefined
}

/** Encodes commands in the same way as a member that runs the given version. */
export class Writer {
  readonly names: ReadonlyArray<string>
  readonly version: Replicated.Description
  private readonly isKnown: (bytes: Uint8Array) => boolean
  private readonly decoders: ReadonlyMap<string, (json: unknown) => unknown>
  private readonly mappers = new Map<string, MapGenerated | undefined>()

  /** `isKnown` returns whether the old version accepts a command. */
  constructor(version: Replicated.Description, isKnown: (bytes: Uint8Array) => boolean = () => true) {
    this.version = version
    this.isKnown = isKnown
    this.names = Object.keys(version.payloads)
    this.decoders = new Map(
      Object.entries(version.payloads).map(([name, schema]) => [
        name,
        Schema.decodeUnknownSync(Schema.toCodecJson(schema))
      ])
    )
  }

  /** Creates a step from a payload. Throws if the payload cannot enter the log. */
  write(name: string, payload: unknown, delay: Step["delay"]): Step {
    const bytes = this.version.encodeCommand(name, payload)
    const [, json]: ReadonlyArray<unknown> = JSON.parse(Text.decode(bytes))
    return { name, json, bytes, delay, writer: this, isShared: this.isKnown(bytes) }
  }

  /** Returns the step with another JSON payload, or undefined if the schema rejects it. `edit` gets it decoded. */
  rewrite(
    { delay, index, isExplicit, name }: Step,
    json: unknown,
    edit = (payload: unknown) => payload
  ): Step | undefined {
    try {
      return { ...this.write(name, edit(this.decoders.get(name)?.(json)), delay), index, isExplicit }
    } catch {
      return undefined
    }
  }

  /** Replaces the fields that have a generated default. Returns the same step if it has none. */
  mapGenerated(step: Step, replace: Parameters<MapGenerated>[1]): Step {
    const { isExplicit = false, json, name } = step
    if (!this.mappers.has(name)) this.mappers.set(name, mapperOf((this.version.payloads[name] ?? Schema.Never).ast))
    const map = this.mappers.get(name)
    if (map === undefined || isExplicit) return step
    const replaced = this.rewrite(step, json, (payload) => map(payload, replace))
    return replaced !== undefined && replaced.isShared >= step.isShared ? replaced : step
  }

  givenFor(name: string, payloads: Payloads): ReadonlyArray<unknown> | undefined {
    const key = [name, tagOf(this.version, name)].find((each) => Object.hasOwn(payloads, each))
    return key === undefined ? undefined : payloads[key]
  }

  /** Creates steps with the given payloads, or with random ones. Dies if none can enter the log. */
  generate(name: string, { count, payloads, seed }: GenerateOptions): Effect.Effect<ReadonlyArray<Step>> {
    const given = this.givenFor(name, payloads)
    const fail = (reason: string) => {
      const advice = `Provide payloads: { payloads: { ${JSON.stringify(name)}: [...] } }`
      const what = given === undefined
        ? "cannot generate a random payload for"
        : "none of the given payloads is valid for"
      return Effect.die(new Error(`${what} the command ${name}: ${reason}. ${advice}`))
    }
    const schema = this.version.payloads[name] ?? Schema.Never
    const generated = Effect.suspend(() => Arbitrary.sampleEffect(Arbitrary.schema(schema), { count, seed })).pipe(
      Effect.catchDefect((defect) => fail(Realms.messageOf(defect))),
      Effect.catch(() => fail("almost no generated value passes its schema's checks"))
    )
    return Effect.flatMap(given === undefined ? generated : Effect.succeed(given), (values) => {
      const steps: Array<Step> = []
      let reason: unknown
      for (const value of values) {
        try {
          const step = this.write(name, value, 0)
          const isRepeatable = () => Text.decode(step.bytes) === Text.decode(this.version.encodeCommand(name, value))
          steps.push({ ...step, isExplicit: given !== undefined && isRepeatable() })
        } catch (error) {
          reason = error
        }
      }
      // A previous version may be unable to express most new payloads. The deployed version generates its commands.
      const isRequired = values.length > 0 && !isPrevious(this.version, name)
      return steps.length === 0 && isRequired ? fail(Realms.messageOf(reason)) : Effect.succeed(steps)
    })
  }
}

interface GenerateOptions {
  readonly payloads: Payloads
  readonly count: number
  readonly seed: number
}

/** The initial pool of values that commands reuse. */
const common: ReadonlyArray<unknown> = [1, 2, 3, "a", "b", "1", "2"]

export const delays = [0, 0, 0, 0, 1, 1000, 60_000, 3_600_000, 86_400_000, "due", "due"] as const

/** Replaces half of a step's strings and numbers with earlier values, as far as its schema allows. */
const mix = (step: Step, seen: Array<unknown>, random: Random.Random): Step => {
  for (const share of [0.5, 0.25, 0.1]) {
    const json = replaceLeaves(step.json, (leaf) => {
      const alike = seen.filter((each) => typeof each === typeof leaf)
      return random.nextDoubleUnsafe() < share ? pick(alike, random) ?? leaf : leaf
    })
    const mixed = step.writer.rewrite(step, json)
    if (mixed !== undefined) return mixed
  }
  return step
}

/** The number of commands during the mixed-version phase, and after it. */
const shared = 30
const later = 12

/** Commands to choose from. Each list holds payloads of one command, as one version writes them. */
export type Choices = ReadonlyArray<ReadonlyArray<Step>>

/** The choices for the mixed-version phase, and for the fully upgraded cluster. */
export interface Samples {
  readonly shared: Choices
  readonly later: Choices
}

/** Generates payloads for the commands in `names`. */
export const sample = Effect.fnUntraced(
  function*(before: Writer, after: Writer, names: ReadonlyArray<string>, payloads: Payloads, seed: number) {
    const generate = (writer: Writer) =>
      Effect.map(
        Effect.forEach(
          writer.names.filter((name) => names.includes(name)),
          (name, index) => writer.generate(name, { payloads, count: 20, seed: seed + index })
        ),
        (lists) => lists.filter((steps) => steps.length > 0)
      )
    const ofBefore = yield* generate(before)
    const ofAfter = yield* generate(after)
    const both = [...ofBefore, ...ofAfter.map((steps) => steps.filter(({ isShared }) => isShared))]
    return { shared: both.filter((steps) => steps.length > 0), later: ofAfter } satisfies Samples
  }
)

/** Generates a sequence: the mixed-version phase first, then commands for the fully upgraded cluster. */
export const make = (samples: Samples, random: Random.Random): ReadonlyArray<Step> => {
  const seen = [...common]
  const fresh = freshValues()
  const next = (lists: Choices): ReadonlyArray<Step> => {
    const generated = pick(pick(lists, random) ?? [], random)
    if (generated === undefined) return []
    const mixed = mix({ ...generated, delay: pick(delays, random) ?? 0 }, seen, random)
    const step = mixed.writer.mapGenerated(mixed, fresh)
    replaceLeaves(step.json, (leaf) => seen.push(leaf))
    return [step]
  }
  return [
    ...Array.from({ length: shared }, () => next(samples.shared)).flat().filter(({ isShared }) => isShared),
    ...Array.from({ length: later }, () => next(samples.later)).flat().map((step) => ({ ...step, isShared: false }))
  ]
}
