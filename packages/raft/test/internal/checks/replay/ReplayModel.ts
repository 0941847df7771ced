/**
 * A small world around the replay check's reducer, and a search of all orders of its events.
 *
 * One node restarts with one handler. Its baseline is at entry 1, its checkpoint as a member at entry 2, the past ends
 * at entry 3, and entry 4 is new. Any entry may call the handler. The world knows whether the state is really wrong,
 * and what evidence the node has seen, so the rules do not depend on the reducer's own bookkeeping.
 *
 * The node may start by migrating a snapshot, rightly or wrongly. An `upgraded` peer already serves the new schema.
 */
import * as Arr from "effect/Array"
import { pipe } from "effect/Function"
import type { Answer } from "../../../../src/internal/checks/replay/peerEvidence.ts"
import type { Event, Facts, Task } from "../../../../src/internal/checks/replay/replayEvents.ts"
import {
  initial,
  never,
  type Phase,
  phaseOf,
  type State,
  stopOf
} from "../../../../src/internal/checks/replay/replayState.ts"
import type { step } from "../../../../src/internal/checks/replay/replayStep.ts"

const [baselineAt, referenceAt, pastEnd, last] = [1, 2, 3, 4]
const handler = "Bank.Deposit"
const migrations = { Bank: "the migration" }
const checkpoint = { name: "checkpoint-a", checksum: 0 } as const

/** A constant changes results but not the source, and a bundler changes only the source. */
export const scenarios = pipe(
  Arr.Do,
  Arr.bind("deploy", () => ["unchanged", "bundled", "edited", "constant"] as const),
  Arr.bind("schema", () => ["same", "migrated"] as const),
  Arr.bind("baseline", () => ["none", "unconfirmed", "confirmed"] as const),
  Arr.bind("file", ({ baseline }) => baseline === "none" ? ["none"] as const : ["none", "intact", "damaged"] as const),
  Arr.bind("snapshot", ({ schema }) => schema === "same" ? ["none"] as const : ["none", "right", "wrong"] as const),
  Arr.bind("peers", () => ["none", "previousVersion", "upgraded", "sameDeploy", "silent"] as const),
  Arr.bind("isAccepted", () => [false, true]),
  Arr.filter(({ deploy, peers, snapshot }) =>
    snapshot === "none" ? peers !== "upgraded" : deploy === "unchanged" || deploy === "bundled"
  )
)
type Scenario = typeof scenarios[number]

interface World {
  readonly state: State
  readonly applied: number
  readonly isBlocked: boolean
  /** The I/O in progress, on the applier's fiber and on the one that asks the peers. */
  readonly ownTask: Task | undefined
  readonly peerTask: Task | undefined
  /** The first entry whose result this state has changed. */
  readonly wrongSince: number
  /** `Owed` from when a changed source applies an entry of the past, until the node gets evidence or cannot get any. */
  readonly proof: "NotOwed" | "Owed" | "Waived"
}

/** A change of the world, and the event by which the reducer learns of it. */
type Move = readonly [event: Event | undefined, change?: Partial<World>, now?: number]

const hasNewSource = ({ deploy }: Scenario) => deploy === "bundled" || deploy === "edited"
const changesResults = ({ deploy }: Scenario) => deploy === "edited" || deploy === "constant"
const isHealthy = (scenario: Scenario) =>
  !changesResults(scenario) && scenario.snapshot !== "wrong" &&
  (scenario.file !== "damaged" || scenario.schema === "same")
const hashesOf = ({ schema }: Scenario, wrongSince: number) => ({
  Bank: `${schema} ${wrongSince === never ? "right" : "wrong"}`
})

const start = (scenario: Scenario): World => {
  const { baseline, file, isAccepted, peers } = scenario
  const code = hasNewSource(scenario) ? 2 : 1
  const hashed = { index: baselineAt, term: 1, hashes: { Bank: "same right" }, code: 1 }
  const saved = file !== "none" && peers === "none" && { checkpoint }
  const state = initial({
    checksums: { [handler]: code },
    code,
    lastAtStart: pastEnd,
    acceptReplay: isAccepted ? pastEnd : -1,
    requestTimeout: 5000,
    hasFiles: true
  }, {
    baselines: baseline === "none" ? [] : [{ ...hashed, ...saved, isConfirmed: baseline === "confirmed" }],
    reference: file !== "none" && peers !== "none" ? { index: referenceAt, term: 1, checkpoint } : undefined,
    handlers: { [handler]: 1 }
  })
  const proof = isAccepted ? "Waived" : "NotOwed"
  return { state, applied: 0, isBlocked: false, ownTask: undefined, peerTask: undefined, wrongSince: never, proof }
}

const proven = ({ proof }: World) => ({ proof: proof === "Owed" ? "NotOwed" : proof } as const)

/** The applier, in the order of `ReplayCheck.next`. */
const applierMoves = (scenario: Scenario, world: World): ReadonlyArray<Move> => {
  const { applied, ownTask, state, state: { handlers }, wrongSince } = world
  const done = { ownTask: undefined }
  if (ownTask?._tag === "Hash") {
    const change = scenario.schema === "same" ? { ...done, ...proven(world) } : done
    return [[{ _tag: "Hashed", hashes: hashesOf(scenario, wrongSince) }, change]]
  }
  if (ownTask?._tag === "Load") {
    if (scenario.file === "damaged") return [[{ _tag: "LoadFailed", failure: { reason: "it is damaged" } }, done]]
    const hashes = hashesOf(scenario, never)
    const loaded: Event = { _tag: "Loaded", hashes, migrations: scenario.schema === "same" ? {} : migrations }
    return [[loaded, { ...done, ...proven(world), wrongSince: never }]]
  }
  if (world.isBlocked) return []
  if (stopOf(state) === applied) return [[{ _tag: "StopReached" }]]
  if (state.past === undefined && applied >= pastEnd) return [[{ _tag: "CaughtUp", index: pastEnd }]]
  if (scenario.peers === "none" && handlers.unverified.length > 0 && state.pending.length === 0) {
    return [[{ _tag: "UnverifiedAlone" }, { proof: "Waived" }]]
  }
  if (applied === last) return []
  const index = applied + 1
  const call: Move[0] = handlers.edited.includes(handler)
    ? { _tag: "EditedHandlersRan", calls: [[handler, index]] }
    : undefined
  const proof = hasNewSource(scenario) && index <= pastEnd && world.proof === "NotOwed" ? "Owed" : world.proof
  // An edit may change the results of only some inputs.
  const results = changesResults(scenario) ? [wrongSince, Math.min(wrongSince, index)] : [wrongSince]
  return [
    [undefined, { applied: index }],
    ...results.map((since): Move => [call, { applied: index, proof, wrongSince: since }])
  ]
}

const answerOf = ({ peers, schema }: Scenario, { wrongSince }: World): Answer["result"] | undefined => {
  if (peers === "upgraded") return wrongSince === never ? "Equal" : "Different"
  if (peers !== "previousVersion") return peers === "sameDeploy" ? "EqualUnverified" : undefined
  return schema === "migrated" ? "Incomparable" : wrongSince === never ? "Equal" : "Different"
}

const peerMoves = (scenario: Scenario, world: World): ReadonlyArray<Move> => {
  if (scenario.peers === "none") return []
  if (world.peerTask === undefined) return [[{ _tag: "UnverifiedAmongPeers" }]]
  const [result, done, anHourLater] = [answerOf(scenario, world), { peerTask: undefined }, 3_600_000]
  if (world.peerTask._tag === "Hold") {
    const outcomes = result === "Equal" ? ["Agreed", "TimedOut"] as const : ["TimedOut"] as const
    return outcomes.map((outcome) => [{ _tag: "HoldEnded", outcome, millis: 0, answers: [] }, done])
  }
  const poll = { answers: [], missing: ["b"], awaited: result ? ["b"] : [], hasLeader: true, isUnhashable: false }
  const [nothing, ended] = [{ _tag: "Polled", poll } as const, { ...done, ...proven(world) }]
  if (result === undefined) return [[nothing, done], [nothing, ended, anHourLater]]
  const answers = [{ from: "b", index: world.applied, result }]
  return [
    [nothing, done],
    [nothing, done, anHourLater],
    [{ _tag: "Polled", poll: { ...poll, awaited: [], hasLeader: false } }, done, anHourLater],
    [{ _tag: "Polled", poll: { ...poll, answers, missing: [], awaited: [] } }, ended]
  ]
}

/** Saves, divergence checks and snapshots may come at any time, but a node must also start without them. */
const interruptions = (scenario: Scenario, world: World): ReadonlyArray<Move> => {
  const [{ applied: index, state, wrongSince }, result] = [world, answerOf(scenario, world)]
  const moves: Array<Move> = [[{ _tag: "CheckpointDue", index }], [{ _tag: "Stopping", index }]]
  // The divergence check ignores a member that has just migrated.
  if (result === "Different" && state.migrated === undefined) {
    moves.push([{ _tag: "Mismatched", index, hasVerifiedPeer: true, hasUnverifiedPeer: false }])
  }
  if (stopOf(state) === never && (result === "Equal" || result === "EqualUnverified" || scenario.peers === "none")) {
    const captures = [{ index, activity: index, hashes: hashesOf(scenario, wrongSince) }]
    moves.push([{ _tag: "Compared", agreed: index, captures }])
  }
  if (scenario.peers === "previousVersion" && world.ownTask === undefined) {
    for (const at of [baselineAt, last].filter((each) => each > index)) {
      moves.push([
        { _tag: "Restored", index: at, migrations: scenario.schema === "same" ? {} : migrations },
        { ...proven(world), applied: at, isBlocked: false, wrongSince: never }
      ])
    }
  }
  return moves
}

const play = (reduce: typeof step, scenario: Scenario, before: World, [event, change, now = 0]: Move) => {
  const world: World = { ...before, ...change }
  if (event === undefined) return { world, hasSaved: false }
  const facts: Facts = {
    now,
    isAlone: scenario.peers === "none",
    hasWitness: false,
    isBlocked: world.isBlocked,
    commit: Math.max(pastEnd, world.applied),
    snapshotIndex: 0,
    termAt: () => 1,
    activity: world.applied,
    skipped: undefined
  }
  const { actions, maySave, state, task } = reduce(world.state, event, facts)
  const started = task && (task._tag === "Hash" || task._tag === "Load" ? { ownTask: task } : { peerTask: task })
  return {
    world: { ...world, ...started, state, isBlocked: world.isBlocked || actions.some(({ _tag }) => _tag === "Block") },
    hasSaved: maySave || state.record.baselines.some((each) => !before.state.record.baselines.includes(each))
  }
}

export const rules = {
  mismatch: "a confirmed mismatch never serves without acceptReplay",
  saving: "an unverified state is never saved",
  starting: "a healthy cluster always starts"
}

const serves = ({ isBlocked, state }: World) => phaseOf(state, isBlocked) === "Trusted"

/** Whether a confirmed baseline, a checkpoint or a verified peer shows that this state is wrong. */
const isRefuted = (scenario: Scenario, world: World): boolean => {
  const isComparable = scenario.schema === "same" || scenario.file === "intact"
  if (scenario.baseline === "confirmed" && isComparable && world.wrongSince <= baselineAt) return true
  const isCompared = hasNewSource(scenario) || scenario.snapshot !== "none"
  return isCompared && answerOf(scenario, world) === "Different" && world.wrongSince <= pastEnd
}

const brokenRule = (scenario: Scenario, world: World, hasSaved: boolean): string | undefined => {
  const isMismatch = isRefuted(scenario, world) && !scenario.isAccepted
  if (isMismatch && serves(world)) return rules.mismatch
  if (hasSaved && (isMismatch || world.proof === "Owed" || world.isBlocked)) return rules.saving
  return isHealthy(scenario) && world.isBlocked ? rules.starting : undefined
}

interface Visit {
  readonly world: World
  readonly path: string
  /** The worlds that lead here without an interruption. */
  readonly sources: Array<Visit>
}

/** Visits every reachable world, and returns their phases. Throws with a shortest path to a broken rule. */
export const search = (reduce: typeof step, scenario: Scenario): ReadonlyArray<Phase> => {
  const failure = (rule: string, path: string) => new Error(`${rule}: ${JSON.stringify(scenario)}${path}`)
  const restore: Move = scenario.snapshot === "none"
    ? [undefined]
    : [{ _tag: "Restored", index: 0, migrations }, { wrongSince: scenario.snapshot === "wrong" ? 0 : never }]
  const first = play(reduce, scenario, start(scenario), restore).world
  const visits = new Map<string, Visit>([[JSON.stringify(first), { world: first, path: "", sources: [] }]])
  for (const from of visits.values()) {
    const progress = [...applierMoves(scenario, from.world), ...peerMoves(scenario, from.world)]
    for (const move of [...progress, ...interruptions(scenario, from.world)]) {
      const { hasSaved, world } = play(reduce, scenario, from.world, move)
      const path = `${from.path}\n  ${move[0]?._tag ?? "applied"} at ${world.applied}`
      const [rule, key] = [brokenRule(scenario, world, hasSaved), JSON.stringify(world)]
      if (rule !== undefined) throw failure(rule, path)
      const visit = visits.get(key) ?? { world, path, sources: [] }
      if (progress.includes(move)) visit.sources.push(from)
      visits.set(key, visit)
    }
  }
  const all = [...visits.values()]
  const canStart = new Set(all.filter(({ world }) => serves(world) && world.applied === last))
  for (const { sources } of canStart) for (const source of sources) canStart.add(source)
  const stuck = all.find((visit) => !canStart.has(visit))
  if (isHealthy(scenario) && stuck !== undefined) throw failure(rules.starting, stuck.path)
  return all.map(({ world }) => phaseOf(world.state, world.isBlocked))
}
