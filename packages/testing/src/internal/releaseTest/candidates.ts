/** Proposes the payloads that a guided sequence tries for a command. */
import type { Description } from "effect-raft/Replicated"
import type * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import { tagOf } from "./commandVersions.ts"
import { PayloadVariants } from "./payloadVariants.ts"
import type { Payloads, Step } from "./randomCommands.ts"
import { kindOf } from "./replies.ts"
import type { Leaf, ValuePool } from "./valuePool.ts"
import { EarlierPayloads } from "./values/earlierPayloads.ts"
import { freshValues } from "./values/generatedDefaults.ts"
import { blend } from "./values/jsonVariants.ts"
import { type Times, withNearDates } from "./values/nearDates.ts"
import { pick } from "./values/randomChoice.ts"

export interface Options {
  readonly random: Random.Random
  readonly payloads: Payloads
  /** Whether the new version accepts a command, if it has that command. */
  readonly isAdmitted: (step: Step) => boolean
  /** Whether payloads get near dates, and values that are similar to stored ones. */
  readonly isVaried: boolean
}

/** The share of the values that are replaced with similar ones. A stored value may be an ID that the command needs. */
const similarShare = { stored: 0.2, newText: 0.6 }

/** The share of the payloads that repeat an earlier one, and the share of its fields that they change. */
const repeatedShare = 0.7
const changedShare = 0.35

export class Candidates {
  private readonly options: Options
  private readonly pool: ValuePool
  private readonly variants = new Map<Schema.Top, PayloadVariants>()
  private readonly fresh = freshValues()
  /** The last candidate that got fresh values for its generated defaults. */
  private refreshed: Step | undefined
  /** The commands that have changed the state with fresh values. */
  private readonly creating = new Set<string>()
  private readonly earlier = new Map<string, EarlierPayloads>()
  /** The last reply to the worker of each queue, by the tag of its command. */
  private readonly claims = new Map<string, unknown>()

  constructor(options: Options, pool: ValuePool) {
    this.options = options
    this.pool = pool
  }

  /** Yields at most `trials` payloads for a command that differ in more than a generated default. */
  *of(
    samples: ReadonlyArray<Step>,
    trials: number,
    isShared: boolean,
    timesOf: (name: string) => Times
  ): Iterable<Step> {
    const { isAdmitted, random } = this.options
    const tried = new Set<string>()
    // Repeated payloads do not count as trials, but a command may have only a few different ones.
    for (let trial = 0; tried.size < trials && trial < 3 * trials; trial++) {
      const sample = pick(samples, random)
      if (sample === undefined) return
      const json = this.vary(sample, trial, timesOf(sample.name))
      const text = JSON.stringify(json)
      if (tried.has(text)) continue
      tried.add(text)
      const { name, writer } = sample
      // A random request of a queue's worker names no run, and would never reach `onOutcome`.
      const worker = writer.version.commands?.[name]?.worker
      const claims = () => this.claims.get(tagOf(writer.version, name))
      const step = writer.rewrite(sample, json, worker && ((payload) => worker.follow(payload, claims())))
      // A user lists payloads to exclude the values that only one version accepts, so a variant must not add those.
      if (step !== undefined && (!isShared || (step.isShared && isAdmitted(step)))) yield* this.withFreshValues(step)
      else if (trial === 0 && worker === undefined) yield* this.withFreshValues(sample)
    }
  }

  /** Records what a candidate did on a node that runs `version`. */
  record(candidate: Step, version: Description, reply: unknown, hasChanged: boolean): void {
    const { json, name } = candidate
    if (hasChanged && candidate === this.refreshed) this.creating.add(name)
    if (hasChanged && version.commands?.[name]?.worker !== undefined) this.claims.set(tagOf(version, name), reply)
    const kind = kindOf(version, reply)
    const earlier = this.earlier.getOrInsertComputed(name, () => new EarlierPayloads())
    if (hasChanged || kind !== "") earlier.add(kind, json)
  }

  private *withFreshValues(step: Step): Iterable<Step> {
    const refreshed = this.refreshed = step.writer.mapGenerated(step, this.fresh)
    yield refreshed
    // An update may share its schema with the command that creates the row, and then needs an existing ID.
    if (refreshed !== step && !this.creating.has(step.name)) yield step
  }

  private vary(sample: Step, trial: number, times: Times): unknown {
    const { json, name, writer } = sample
    const { isVaried, payloads, random } = this.options
    const schema = writer.version.payloads[name] ?? Schema.Never
    const variants = this.variants.getOrInsertComputed(schema, () => new PayloadVariants(schema, random))
    if (writer.givenFor(name, payloads) !== undefined) {
      return trial === 0 ? json : variants.ofGiven(json, this.pool.source())
    }
    // A command that creates something needs new values, and one that refers to it needs several old ones.
    const filled = variants.ofRandom(json, this.pool.source(), pick([0.2, 0.6, 0.9, 1], random) ?? 1)
    if (!isVaried) return filled
    const chance = (share: number) => random.nextDoubleUnsafe() < share
    const base = chance(repeatedShare) ? this.earlier.get(name)?.choose() : undefined
    const blended = base === undefined ? filled : blend(base, filled, () => chance(changedShare))
    const dated = writer.rewrite(sample, blended, (payload) => withNearDates(payload, times, random))?.json ?? filled
    const isNewText = (leaf: Leaf) => typeof leaf.value === "string" && !this.pool.has(leaf)
    return variants.withSimilarValues(dated, (leaf) => isNewText(leaf) ? similarShare.newText : similarShare.stored)
  }
}
