/** Simulated clients. Each sends one request at a time to any node, and records the outcome. */
import * as History from "@effect-raft/testing/History"
import { Cause, Effect, Exit, Random } from "effect"
import { NotLeader } from "effect-raft/RaftError"
import type { Machines, Node } from "./Machines.ts"
import * as WordLists from "./WordLists.ts"

export interface Clients {
  readonly history: History.Recorder<WordLists.Action, string>
  /** The words whose commands were reported as not having happened. */
  readonly rejected: Set<string>
  /** The words whose commands were acknowledged. */
  readonly acknowledged: Set<string>
  /** The results of stale reads. */
  readonly staleReads: Array<readonly [key: string, list: string]>
}

export const make: Effect.Effect<Clients> = Effect.map(
  History.make<WordLists.Action, string>(),
  (history) => ({ history, rejected: new Set(), acknowledged: new Set(), staleReads: [] })
)

const nodeDown = Symbol("nodeDown")
const timedOut = Symbol("timedOut")

const didNotHappen = (error: unknown): boolean =>
  error === nodeDown
  || (typeof error === "object" && error !== null && "_tag" in error
    && (error._tag === "NotLeader" || error._tag === "Busy"))

const classify = History.classify<string, unknown, string>({ result: (list) => list, didNotHappen })

/** Awaits a response. Reports a violation if a node that ran without interruption exceeds its request timeout. */
const awaitResponse = Effect.fnUntraced(function*(
  machines: Machines,
  node: Node,
  request: Effect.Effect<unknown, unknown>,
  timeout: number
) {
  const { interruptions } = node
  const hasFullTimeout = timeout > machines.plan.settings.request + 500
  const response = yield* Effect.timeoutOption(request, timeout)
  if (response._tag === "Some") return String(response.value)
  const wasAvailable = machines.nodes.get(node.id) === node && node.interruptions === interruptions &&
    !machines.isPaused(node.id)
  const { stopped } = yield* node.raft.status
  if (hasFullTimeout && wasAvailable && stopped === undefined) {
    machines.monitor.report(`${node.id} did not respond to a client`)
  }
  return yield* Effect.fail(timedOut)
})

export const perform = (
  machines: Machines,
  node: Node | undefined,
  action: WordLists.Action,
  isLease: boolean,
  timeout = machines.plan.settings.request + 1000
) => {
  if (node === undefined) return Effect.fail(nodeDown)
  const request: Effect.Effect<unknown, unknown> = action._tag === "Add"
    ? node.raft.propose(WordLists.command(action.key, action.word))
    : node.raft.read(action.key, { consistency: isLease ? "lease" : "linearizable" })
  return awaitResponse(machines, node, request, timeout)
}

/** Runs a request, records its outcome, and returns its exit. */
export const record = Effect.fnUntraced(function*(
  { history, acknowledged, rejected }: Clients,
  name: string,
  action: WordLists.Action,
  effect: Effect.Effect<string, unknown>
) {
  const exit = yield* Effect.exit(history.record(name, action, effect, classify))
  if (action._tag === "Add") {
    const outcome = classify(exit)
    if (outcome._tag === "Ok") acknowledged.add(action.word)
    if (outcome._tag === "Fail") rejected.add(action.word)
  }
  return exit
})

/** The leader hint in an error. */
const leaderHint = (cause: Cause.Cause<unknown>): string | undefined => {
  const error = Cause.squash(cause)
  return error instanceof NotLeader ? error.leader : undefined
}

const keys = ["a", "b", "c"]

/** Sends random requests until interrupted. */
export const client = Effect.fnUntraced(function*(machines: Machines, clients: Clients, name: string) {
  let leader: string | undefined
  for (let iteration = 0;; iteration++) {
    const key = keys[yield* Random.nextIntBetween(0, 2)] ?? "a"
    const roll = yield* Random.nextIntBetween(0, 9)
    const all = [...machines.nodes.values()]
    const randomNode = all[yield* Random.nextIntBetween(0, Math.max(0, all.length - 1))]
    const isForLeader = machines.plan.settings.forwards === 0 && (roll < 4 || roll > 6)
    const node = isForLeader && leader !== undefined ? machines.nodes.get(leader) ?? randomNode : randomNode
    if (roll === 4) {
      const list = yield* Effect.option(node?.raft.read(key, { consistency: "stale" }) ?? Effect.succeed(""))
      if (list._tag === "Some") clients.staleReads.push([key, String(list.value)])
      continue
    }
    const action: WordLists.Action = roll < 4 || roll === 9
      ? { _tag: "Add", key, word: `${name}${iteration}` }
      : { _tag: "Read", key }
    // A quarter of the requests use a short timeout, after which their outcome stays unknown.
    const hasFullTimeout = (yield* Random.nextIntBetween(0, 3)) > 0
    const timeout = hasFullTimeout ? undefined : yield* Random.nextIntBetween(50, 500)
    const isLease = roll > 5 && machines.plan.settings.leases === 1
    const exit = yield* record(clients, name, action, perform(machines, node, action, isLease, timeout))
    leader = Exit.isSuccess(exit) ? leader : leaderHint(exit.cause)
    if (Exit.isSuccess(exit) && action._tag === "Add") leader = node?.id
    yield* Effect.sleep(yield* Random.nextIntBetween(1, Exit.isSuccess(exit) ? 25 : 80))
  }
})

/**
 * Sends reads to the leader until it rejects one, to catch a deposed leader that still serves reads. The timeout
 * is short because only a read that starts after a newer write can expose a stale result.
 */
export const reader = Effect.fnUntraced(function*(machines: Machines, clients: Clients, name: string) {
  let pinned: string | undefined
  while (true) {
    const key = keys[yield* Random.nextIntBetween(0, 2)] ?? "a"
    pinned ??= (yield* machines.leader)?.id
    const node = machines.nodes.get(pinned ?? "")
    const action: WordLists.Action = { _tag: "Read", key }
    const exit = yield* record(
      clients,
      name,
      action,
      perform(machines, node, action, machines.plan.settings.leases === 1, 100)
    )
    if (Exit.isFailure(exit) && Cause.squash(exit.cause) !== timedOut) pinned = undefined
    yield* Effect.sleep(yield* Random.nextIntBetween(1, 50))
  }
})

/** Returns the contradictions between the clients' outcomes and the final state. */
export const contradictions = (clients: Clients, lists: ReadonlyMap<string, string>): ReadonlyArray<string> => {
  const words = [...lists.values()].flatMap((list) => list === "" ? [] : list.split(" "))
  const present = new Set(words)
  const found: Array<string> = []
  if (present.size !== words.length) {
    found.push(`applied more than once: ${words.filter((word, index) => words.indexOf(word) !== index)}`)
  }
  for (const word of clients.acknowledged) if (!present.has(word)) found.push(`acknowledged but lost: ${word}`)
  for (const word of clients.rejected) if (present.has(word)) found.push(`rejected but applied: ${word}`)
  for (const [key, list] of clients.staleReads) {
    const now = lists.get(key) ?? ""
    if (list !== "" && now !== list && !now.startsWith(`${list} `)) {
      found.push(`a stale read returned a state that never existed: ${key} = ${list}`)
    }
  }
  return found
}
