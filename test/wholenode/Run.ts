/**
 * Runs one simulation: nodes and clients under the planned faults, followed by a fault-free period.
 *
 * Safety must hold throughout. After the faults, the cluster must recover within ten election timeouts: it has a
 * leader, and every member has the whole log and state, serves reads and accepts writes.
 */
import * as Linearizability from "@effect-raft/testing/Linearizability"
import * as Simulation from "@effect-raft/testing/Simulation"
import { Clock, Effect, Exit, Fiber, References } from "effect"
import * as Clients from "./Clients.ts"
import * as Faults from "./Faults.ts"
import { electionTimeout, Machines, type Node } from "./Machines.ts"
import * as Outcomes from "./Outcomes.ts"
import * as Plan from "./Plan.ts"
import { Monitor } from "./SafetyMonitor.ts"
import { correct, type Variant } from "./Variant.ts"
import * as WordLists from "./WordLists.ts"

export interface Report {
  readonly plan: Plan.Plan
  readonly verdict: "good" | "unsafe" | "stuck" | "not linearizable" | "undecided"
  readonly why: string
  readonly steps: number
  readonly duration: number
  /** The number of injected faults by kind. */
  readonly faults: Readonly<Record<string, number>>
  readonly operations: { readonly ok: number; readonly failed: number; readonly unknown: number }
  readonly checked: Readonly<Record<string, number>>
  /** The number of calls to each disk before the faults ended. */
  readonly calls: Readonly<Record<string, number>>
  readonly fingerprint: string
  readonly trace: ReadonlyArray<string>
}

/** Whether the run found a bug. An undecided linearizability check is not a violation. */
export const isViolation = ({ verdict }: Pick<Report, "verdict">): boolean =>
  verdict !== "good" && verdict !== "undecided"

interface Outcome {
  readonly stuck: string | undefined
  readonly contradictions: ReadonlyArray<string>
}

/** Polls `check` until it reports no problem or the timeout expires. Returns the last problem. */
const settle = Effect.fnUntraced(function*(check: Effect.Effect<string | undefined>, timeout: number) {
  const until = (yield* Clock.currentTimeMillis) + timeout
  while (true) {
    const problem = yield* check
    if (problem === undefined || (yield* Clock.currentTimeMillis) >= until) return problem
    yield* Effect.sleep(25)
  }
})

/** The members according to the leader. */
const members = Effect.fnUntraced(function*(leader: Node) {
  const status = yield* leader.raft.status
  return status.members.map(({ id }) => id)
})

/** Returns why the members have not converged yet, or undefined. */
const disagreement = Effect.fnUntraced(function*(machines: Machines) {
  const leader = yield* machines.leader
  if (leader === undefined) return "there is no leader"
  const { commit, last, term } = yield* leader.raft.status
  if (commit < last) return `${leader.id} is the leader of term ${term} and has committed ${commit} of ${last}`
  for (const id of yield* members(leader)) {
    const node = machines.nodes.get(id)
    if (machines.lost.includes(id)) continue
    if (node === undefined) return `${id} is not running`
    const status = yield* node.raft.status
    if (status.leader !== leader.id || status.term !== term) return `${id} does not follow ${leader.id} in term ${term}`
    if (status.applied !== commit || status.last !== last) {
      return `${id} has applied ${status.applied} of ${status.last}, and ${leader.id} has committed ${commit}`
    }
    const alarm = status.alarms?.find(({ kind }) => kind === "state")
    if (alarm !== undefined) return `${id} has a false divergence alarm: ${alarm.message}`
    if (Plan.isWitness(machines.plan.settings, id)) continue
    if (node.stateMachine.sum !== leader.stateMachine.sum) return `the state of ${id} differs from that of ${leader.id}`
  }
  return undefined
})

/** Replaces a member whose disk is lost with a spare. Returns undefined once none is left. */
const replaceLost = Effect.fnUntraced(function*(machines: Machines) {
  const leader = yield* machines.leader
  if (leader === undefined) return "there is no leader"
  const present = yield* members(leader)
  const lost = machines.lost.find((id) => present.includes(id))
  if (lost === undefined) return undefined
  const spare = machines.ids.find((id) => !present.includes(id) && !machines.lost.includes(id))
  yield* Effect.option(Effect.timeout(leader.raft.remove(lost), 2500))
  if (spare !== undefined) {
    yield* Effect.option(Effect.timeout(leader.raft.addVoter({ id: spare, address: spare }), 2500))
  }
  return `${lost} has not been replaced yet`
})

/** Checks each member: writes through the leader that it reports, then reads from it. Returns the first failure. */
const serves = Effect.fnUntraced(function*(machines: Machines, clients: Clients.Clients) {
  const leader = yield* machines.leader
  if (leader === undefined) return "there is no leader"
  for (const id of yield* members(leader)) {
    const node = machines.nodes.get(id)
    if (node === undefined || Plan.isWitness(machines.plan.settings, id)) continue
    const word = `end-${id}-${yield* Clock.currentTimeMillis}`
    const write: WordLists.Action = { _tag: "Add", key: "end", word }
    const target = (yield* node.raft.status).leader ?? id
    const wrote = yield* Clients.record(
      clients,
      "end",
      write,
      Clients.perform(machines, machines.nodes.get(target), write, false)
    )
    if (Exit.isFailure(wrote)) return `a write through the leader of ${id} failed: ${wrote.cause}`
    for (const isLease of [true, false]) {
      const read: WordLists.Action = { _tag: "Read", key: "end" }
      const exit = yield* Clients.record(clients, "end", read, Clients.perform(machines, node, read, isLease))
      if (Exit.isFailure(exit)) return `a ${isLease ? "lease" : "linearizable"} read on ${id} failed: ${exit.cause}`
    }
  }
  return undefined
})

/** The maximum number of sleeping fibers on an idle node. */
const maxSleepers = 8

/** Checks for timers, file handles and temporary files that leak after the last request. */
const leaks = Effect.fnUntraced(function*(machines: Machines) {
  for (const id of machines.ids) {
    const { disk, isLost } = machines.machine(id)
    if (isLost) continue
    const process = machines.host(id)?.process
    const sleepers = process === undefined ? 0 : yield* process.sleepers
    if (sleepers > maxSleepers) return `${id} is idle but has ${sleepers} timers`
    const log = disk.files.filter((name) => name.endsWith(".wal")).length
    // A file whose removal failed is removed later.
    if (disk.open.length > log + 1 + disk.failed) {
      return `${id} has too many open files: ${disk.open}. Its disk contains ${disk.describe}`
    }
    if (disk.files.some((name) => name.endsWith(".draft"))) return `${id} has leftover temporary files: ${disk.files}`
  }
  return undefined
})

const recovers = Effect.fnUntraced(function*(machines: Machines, clients: Clients.Clients) {
  const timeout = 10 * electionTimeout
  return (yield* settle(disagreement(machines), timeout))
    ?? (yield* settle(replaceLost(machines), timeout))
    ?? (yield* settle(serves(machines, clients), timeout))
    ?? (yield* settle(disagreement(machines), timeout))
    ?? (yield* settle(leaks(machines), timeout))
})

const explained = Effect.fnUntraced(function*(machines: Machines, stuck: string) {
  const all = yield* Effect.forEach([...machines.nodes.values()], ({ raft }) => raft.explain())
  return [stuck, ...all.flatMap(({ reasons, state }) => [state, ...reasons.map((reason) => `  ${reason}`)])].join("\n")
})

/** The results of a run, available even if it is aborted. */
interface PartialResults {
  machines: Machines | undefined
  clients: Clients.Clients | undefined
  readonly faults: Record<string, number>
  readonly calls: Record<string, number>
}

const scenario = (plan: Plan.Plan, variant: Variant, monitor: Monitor, partial: PartialResults) =>
  Effect.gen(function*() {
    const machines = new Machines(plan, monitor, variant)
    const clients = yield* Clients.make
    partial.machines = machines
    partial.clients = clients
    yield* Simulation.always("no safety violation", () => monitor.violations.length === 0)
    yield* Effect.forEach(machines.ids, (id) => machines.start(id))
    const names = "pqrstuvw".slice(0, plan.settings.clients)
    const working = yield* Effect.forEach(names, (name) => Effect.forkChild(Clients.client(machines, clients, name)))
    working.push(yield* Effect.forkChild(Clients.reader(machines, clients, "reader")))
    const onInject = Effect.fnUntraced(function*({ amount, kind, on }: Plan.Fault) {
      partial.faults[kind] = (partial.faults[kind] ?? 0) + 1
      yield* Simulation.trace(`${kind} ${on.join(",")} ${amount}`)
    })
    const injecting = yield* Effect.forkChild(Faults.execute(machines, onInject))
    yield* Effect.sleep(plan.settings.until)
    yield* Fiber.interrupt(injecting)
    yield* Simulation.trace("all faults cleared")
    for (const id of machines.ids) partial.calls[id] = machines.machine(id).disk.calls
    yield* machines.repair()
    yield* Fiber.interruptAll(working)
    const stuck = yield* recovers(machines, clients)
    const leader = yield* machines.leader
    const outcome: Outcome = {
      stuck: stuck === undefined ? undefined : yield* explained(machines, stuck),
      contradictions: stuck === undefined
        ? Clients.contradictions(clients, leader?.stateMachine.lists ?? new Map())
        : []
    }
    return outcome
  }).pipe(Effect.provideService(References.MinimumLogLevel, "Debug"))

/** The checker's state limit per key, which takes about 100 MB. */
const maxStates = 100_000

type Judged = Pick<Report, "verdict" | "why">

const judge = (
  ending: Simulation.Ending<Outcome, unknown>,
  monitor: Monitor,
  operations: Parameters<typeof Linearizability.check<string, WordLists.Action, string>>[0]
): Judged => {
  if (monitor.violations.length > 0) return { verdict: "unsafe", why: monitor.violations.join("\n") }
  if (ending._tag !== "Done") return { verdict: "stuck", why: `the run ended: ${ending._tag}` }
  if (Exit.isFailure(ending.exit)) return { verdict: "unsafe", why: String(ending.exit.cause) }
  const { contradictions, stuck } = ending.exit.value
  if (contradictions.length > 0) return { verdict: "unsafe", why: contradictions.join("\n") }
  const found = Linearizability.check(Outcomes.known(operations), WordLists.model, { maxStates })
  if (found._tag === "NotLinearizable") return { verdict: "not linearizable", why: found.picture }
  if (stuck !== undefined) return { verdict: "stuck", why: stuck }
  return found._tag === "Undecided"
    ? { verdict: "undecided", why: "the linearizability checker reached its state limit" }
    : { verdict: "good", why: "" }
}

export const run = (plan: Plan.Plan, variant: Variant = correct): Report => {
  const monitor = new Monitor()
  monitor.quorum = (plan.settings.nodes + 1) / 2
  for (const id of Plan.initialMembers(plan.settings)) if (Plan.isWitness(plan.settings, id)) monitor.witnesses.add(id)
  variant.onMonitor?.(monitor)
  const partial: PartialResults = { machines: undefined, clients: undefined, faults: {}, calls: {} }
  const ran = Simulation.run(scenario(plan, variant, monitor, partial), {
    seed: plan.settings.seed,
    maxSteps: 5_000_000
  })
  const operations = partial.clients === undefined ? [] : Effect.runSync(partial.clients.history.operations)
  const count = (tag: string) => operations.filter(({ outcome }) => outcome._tag === tag).length
  return {
    plan,
    ...judge(ran.ending, monitor, operations),
    steps: ran.steps,
    duration: ran.duration,
    faults: partial.faults,
    operations: { ok: count("Ok"), failed: count("Fail"), unknown: count("Unknown") },
    checked: { ...monitor.checked, ...partial.machines?.counts },
    calls: partial.calls,
    fingerprint: ran.fingerprint,
    trace: ran.trace
  }
}
