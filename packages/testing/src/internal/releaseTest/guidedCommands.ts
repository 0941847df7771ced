/**
 * Generates command sequences in which most commands succeed.
 *
 * A random payload rarely names an order that exists. The generator therefore applies each command to a node as it
 * goes, and builds later payloads from the values that the node reveals. It tries several payloads for a command, and
 * keeps the first that changes the state. The others left the state as it was, so they need no undoing.
 */
import type { Description } from "effect-raft/Replicated"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import { Node, timeAfter } from "./machineNode.ts"
import { type Applied, Observer } from "./observer.ts"
import { PayloadVariants } from "./payloadVariants.ts"
import { type Choices, delays, type Payloads, pick, type Samples, type Step } from "./randomCommands.ts"
import { isSuccess } from "./replies.ts"
import { capabilitiesOf, type Versions } from "./upgrade.ts"
import { ValuePool } from "./valuePool.ts"

/** The number of payloads to try for one command. */
const maxTrials = 24

/** The number of follow-up searches in a sequence. It bounds the cost of commands that never succeed. */
const maxFollowUps = 80

/** The length of a phase: six steps for each command, within these limits. */
const lengthOf = ({ size }: ReadonlySet<string>, min: number): number => Math.min(120, Math.max(min, 6 * size))

/** The share of the steps that keep their first payload, so that errors for existing IDs are compared too. */
const untriedShare = 0.2

/** The share of the steps that may have a delay. It is low, because an order may expire before it is paid. */
const delayedShare = 0.3

/** The mixed-version phase, or the time after the upgrade. */
interface Phase {
  readonly node: Node
  readonly version: Description
  readonly agreed: ReadonlyArray<string>
  readonly isShared: boolean
  readonly choices: Choices
  readonly length: number
}

/** A phase in progress. */
interface Running extends Phase {
  readonly observer: Observer
  /** The node's encoded state. */
  state: string
}

class Generator {
  readonly steps: Array<Step> = []
  private now = 0
  /** How often each command has changed the state. */
  private readonly changes = new Map<string, number>()
  private followUps = 0
  private readonly variants = new Map<Schema.Top, PayloadVariants>()
  private readonly pool: ValuePool
  private readonly random: Random.Random
  private readonly payloads: Payloads
  private readonly isAdmitted: (step: Step) => boolean

  /** `isAdmitted` returns whether the new version accepts a command, if it has that command. */
  constructor(random: Random.Random, payloads: Payloads, isAdmitted: (step: Step) => boolean) {
    this.pool = new ValuePool(random)
    this.random = random
    this.payloads = payloads
    this.isAdmitted = isAdmitted
  }

  /** Appends the steps of a phase: each command in turn, in random order. */
  readonly run = Effect.fnUntraced({ self: this }, function*(phase: Phase) {
    const observer = yield* Observer.make(phase.version, this.pool, this.random)
    const running: Running = { ...phase, observer, state: yield* phase.node.state }
    yield* observer.observe(phase.node, running.state)
    const commands = [...Map.groupBy(phase.choices.flat(), ({ name }) => name).values()]
    const end = this.steps.length + phase.length
    const isOver = () => commands.length === 0 || this.steps.length >= end
    while (!isOver()) {
      for (const samples of yield* Random.shuffle(commands)) {
        if (isOver()) return
        let hasChanged = yield* this.scheduled(running, samples)
        // Continue a chain immediately, before another command removes what its next link needs.
        while (hasChanged && !isOver()) hasChanged = yield* this.followUp(running, commands)
      }
    }
  })

  /** Appends a command, even if none of its payloads has an effect. Returns whether it changed the state. */
  private readonly scheduled = Effect.fnUntraced(
    { self: this },
    function*(phase: Running, samples: ReadonlyArray<Step>) {
      const { agreed, node } = phase
      const delay = this.chance(delayedShare) ? pick(delays, this.random) ?? 0 : 0
      const now = timeAfter(delay, this.now, node.due(agreed))
      if (now > this.now) {
        yield* node.apply(undefined, this.steps.length + 1, { now, hasPassed: true, agreed })
        phase.state = yield* node.state
        this.now = now
      }
      const isUntried = samples.some(({ name }) => this.changes.has(name)) && this.chance(untriedShare)
      return yield* this.search(phase, samples, isUntried ? 1 : maxTrials, delay)
    }
  )

  /** Appends a command that has changed the state less often than the last one, if such a command succeeds now. */
  private readonly followUp = Effect.fnUntraced({ self: this }, function*(phase: Running, commands: Choices) {
    const changesOf = (step: Step | undefined) => step === undefined ? 0 : this.changes.get(step.name) ?? 0
    const behind = commands.filter(([sample]) => changesOf(sample) < changesOf(this.steps.at(-1)))
    for (const samples of yield* Random.shuffle(behind)) {
      if (++this.followUps > maxFollowUps) return false
      if (yield* this.search(phase, samples, maxTrials / 2)) return true
    }
    return false
  })

  /**
   * Tries payloads until one changes the state, and appends it. Otherwise appends the first payload, but only if the
   * step is `scheduled` with a delay. Returns whether the state changed.
   */
  private readonly search = Effect.fnUntraced(
    { self: this },
    function*(phase: Running, samples: ReadonlyArray<Step>, trials: number, scheduled?: Step["delay"]) {
      const { agreed, isShared, node, observer, version } = phase
      const [steps, { now }] = [this.steps.length + 1, this]
      let chosen: Applied | undefined
      let hasChanged = false
      for (const candidate of this.candidates(samples, trials, isShared)) {
        const step = { ...candidate, delay: scheduled ?? 0, index: 1 + steps, isShared }
        const reply = yield* node.apply(step, steps, { now, hasPassed: false, agreed }).pipe(
          Effect.tapError(() => Effect.sync(() => this.steps.push(step)))
        )
        const state = isSuccess(version, reply) ? yield* node.state : phase.state
        hasChanged = state !== phase.state
        phase.state = state
        if (hasChanged || (scheduled !== undefined && chosen === undefined)) {
          chosen = { step, reply, hasChanged, steps, now }
        }
        if (hasChanged) break
      }
      if (chosen === undefined) return false
      this.steps.push(chosen.step)
      const { name } = chosen.step
      if (hasChanged) this.changes.set(name, 1 + (this.changes.get(name) ?? 0))
      yield* observer.observe(node, phase.state, chosen)
      return hasChanged
    }
  )

  /** Yields different payloads for a command: at least one, and at most `trials`. */
  private *candidates(samples: ReadonlyArray<Step>, trials: number, isShared: boolean): Iterable<Step> {
    const tried = new Set<string>()
    // Repeated payloads do not count as trials, but a command may have only a few different ones.
    for (let trial = 0; tried.size < trials && trial < 3 * trials; trial++) {
      const sample = pick(samples, this.random)
      if (sample === undefined) return
      const json = this.vary(sample, trial)
      const text = JSON.stringify(json)
      if (tried.has(text)) continue
      tried.add(text)
      const step = sample.writer.rewrite(sample, json)
      // A user lists payloads to exclude the values that only one version accepts, so a variant must not add those.
      if (step !== undefined && (!isShared || (step.isShared && this.isAdmitted(step)))) yield step
      else if (trial === 0) yield sample
    }
  }

  private vary({ json, name, writer }: Step, trial: number): unknown {
    const schema = writer.version.payloads[name] ?? Schema.Never
    const variants = this.variants.get(schema) ?? new PayloadVariants(schema, this.random)
    this.variants.set(schema, variants)
    if (writer.givenFor(name, this.payloads) !== undefined) {
      return trial === 0 ? json : variants.ofGiven(json, this.pool.source())
    }
    // A command that creates something needs new values, and one that refers to it needs several old ones.
    return variants.ofRandom(json, this.pool.source(), pick([0.2, 0.6, 0.9, 1], this.random) ?? 1)
  }

  private chance(share: number): boolean {
    return this.random.nextDoubleUnsafe() < share
  }
}

const namesIn = (choices: Choices): ReadonlySet<string> => new Set(choices.flat().map(({ name }) => name))

/**
 * Generates a sequence: the mixed-version phase on the old version, then commands for the fully upgraded cluster. If a
 * node cannot continue, the sequence ends there, and the comparison reports the reason.
 */
export const make = Effect.fnUntraced(function*(versions: Versions, samples: Samples, payloads: Payloads) {
  const { after, before } = versions
  const machine = yield* after.machine
  const admission = machine.checkFor?.([])
  const isAdmitted = ({ bytes, name }: Step) =>
    !Object.hasOwn(after.payloads, name) || admission?.obstacle(bytes) === undefined
  const generator = new Generator(yield* Random.Random, payloads, isAdmitted)
  const [older, newer] = [new Node(yield* before.machine, 2), new Node(machine, 2)]
  const shared = namesIn(samples.shared)
  const later = namesIn(samples.later)
  const hasNewCommands = [...later].some((name) => !shared.has(name))
  yield* Effect.ignore(Effect.gen(function*() {
    const { known, next } = yield* capabilitiesOf(versions, "new")
    yield* generator.run({
      node: older,
      version: before,
      agreed: known,
      isShared: true,
      choices: samples.shared,
      length: lengthOf(shared, 30)
    })
    yield* newer.restore(yield* older.state, generator.steps.length, known)
    yield* generator.run({
      node: newer,
      version: after,
      agreed: next,
      isShared: false,
      choices: samples.later,
      length: hasNewCommands ? lengthOf(later, 12) : 6
    })
  }))
  return generator.steps
})
