/**
 * Makes random commands, as the members of a cluster write them into the log while it is upgraded.
 *
 * Commands mean little if each concerns another thing. So half of the texts and numbers in them are some that came
 * before.
 */
import type * as Replicated from "effect-raft/Replicated"
import * as Text from "effect-raft/shared/Text"
import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import { replaceLeaves } from "./jsonVariants.ts"

/** Values for the payloads of commands, by the names that the commands have in the log. */
export type Payloads = Readonly<Record<string, ReadonlyArray<unknown>>>

/** A command in the log. */
export interface Step {
  readonly name: string
  readonly json: unknown
  readonly bytes: Uint8Array
  /** What passes before it, in milliseconds. `due` is the time until the state next changes by itself. */
  readonly pause: number | "due"
  readonly writer: Writer
  /** Whether it can come into the log while members run the earlier release. */
  readonly isShared: boolean
}

/** A release, as members that run it write commands. */
export class Writer {
  readonly names: ReadonlyArray<string>
  private readonly release: Replicated.Description
  private readonly isKnown: (bytes: Uint8Array) => boolean
  private readonly decoders: ReadonlyMap<string, (json: unknown) => unknown>

  /** `isKnown` tells whether members of the earlier release know all that is in a command. */
  constructor(release: Replicated.Description, isKnown: (bytes: Uint8Array) => boolean = () => true) {
    this.release = release
    this.isKnown = isKnown
    this.names = Object.keys(release.payloads)
    this.decoders = new Map(
      Object.entries(release.payloads).map(([name, schema]) => [
        name,
        Schema.decodeUnknownSync(Schema.toCodecJson(schema))
      ])
    )
  }

  /** Makes a step of a payload. Throws if the payload cannot come into the log. */
  write(name: string, payload: unknown, pause: Step["pause"]): Step {
    const bytes = this.release.encodeCommand(name, payload)
    const [, json]: ReadonlyArray<unknown> = JSON.parse(Text.decode(bytes))
    return { name, json, bytes, pause, writer: this, isShared: this.isKnown(bytes) }
  }

  /** The same step with another payload, given as JSON; undefined if the schema does not accept it. */
  rewrite({ name, pause }: Step, json: unknown): Step | undefined {
    try {
      return this.write(name, this.decoders.get(name)?.(json), pause)
    } catch {
      return undefined
    }
  }

  /** Writes commands with these payloads, or with random ones. Dies if there is none that can come into the log. */
  draw(name: string, { count, payloads, seed }: Draw): Effect.Effect<ReadonlyArray<Step>> {
    const given = Object.hasOwn(payloads, name) ? payloads[name] : undefined
    const refuse = (why: string) => {
      const advice = `Give the test some: { payloads: { ${JSON.stringify(name)}: [...] } }`
      const what = given === undefined ? "no random payload can be made for" : "none of the given payloads fits"
      return Effect.die(new Error(`${what} the command ${name}: ${why}. ${advice}`))
    }
    const schema = this.release.payloads[name] ?? Schema.Never
    const drawn = Effect.suspend(() => Arbitrary.sampleEffect(Arbitrary.schema(schema), { count, seed })).pipe(
      Effect.catchDefect((defect) => refuse(messageOf(defect))),
      Effect.catch(() => refuse("hardly any value passes the checks of its schema"))
    )
    return Effect.flatMap(given === undefined ? drawn : Effect.succeed(given), (values) => {
      const steps: Array<Step> = []
      let why: unknown
      for (const value of values) {
        try {
          steps.push(this.write(name, value, 0))
        } catch (error) {
          why = error
        }
      }
      return steps.length === 0 && values.length > 0 ? refuse(messageOf(why)) : Effect.succeed(steps)
    })
  }
}

interface Draw {
  readonly payloads: Payloads
  readonly count: number
  readonly seed: number
}

const messageOf = (defect: unknown): string => defect instanceof Error ? defect.message : String(defect)

/** The values that commands have in common from the beginning. */
const common: ReadonlyArray<unknown> = [1, 2, 3, "a", "b", "1", "2"]

const pauses = [0, 0, 0, 0, 1, 1000, 60_000, 3_600_000, 86_400_000, "due", "due"] as const

/** Draws from a list that is not empty. */
const pick = <A>(all: ReadonlyArray<A>, random: Random.Random): A | undefined =>
  all[Math.floor(random.nextDoubleUnsafe() * all.length)]

/** Gives half of the texts and numbers of a step values that came before, as far as its schema accepts that. */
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

/** How many commands come while members run both releases, and how many afterwards. */
const [shared, later] = [30, 12]

/** Makes the commands of a cluster whose members are upgraded while they apply the first ones. */
export const make = Effect.fnUntraced(function*(before: Writer, after: Writer, payloads: Payloads, seed: number) {
  const random = yield* Random.Random
  const draw = (writer: Writer) =>
    Effect.map(
      Effect.forEach(writer.names, (name, place) => writer.draw(name, { payloads, count: 20, seed: seed + place })),
      (lists) => lists.filter((steps) => steps.length > 0)
    )
  const [ofBefore, ofAfter] = [yield* draw(before), yield* draw(after)]
  const both = [...ofBefore, ...ofAfter.map((steps) => steps.filter(({ isShared }) => isShared))]
    .filter((steps) => steps.length > 0)
  const seen = [...common]
  const next = (lists: ReadonlyArray<ReadonlyArray<Step>>): ReadonlyArray<Step> => {
    const drawn = pick(pick(lists, random) ?? [], random)
    if (drawn === undefined) return []
    const step = mix({ ...drawn, pause: pick(pauses, random) ?? 0 }, seen, random)
    replaceLeaves(step.json, (leaf) => seen.push(leaf))
    return [step]
  }
  return [
    ...Array.from({ length: shared }, () => next(both)).flat().filter(({ isShared }) => isShared),
    ...Array.from({ length: later }, () => next(ofAfter)).flat().map((step) => ({ ...step, isShared: false }))
  ]
})
