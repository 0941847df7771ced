/**
 * A model checker for the engine. It tries every order of events within bounds, breadth first.
 *
 * A configuration has the beginning of a cluster and the events that may happen. Messages may arrive at any time, twice
 * or never. Timers may fire early or late, disks finish writes at any time, and a crash keeps any prefix of the pending
 * writes. The invariants of the cluster are checked after every step. In a sample of the states, and in those without
 * further events, the cluster is repaired and must then elect a leader that commits a write.
 *
 * States that differ only in the names of the nodes are checked once. A counterexample is the shortest of its kind,
 * because the search is breadth first. It is a script that `Script.run` replays.
 *
 * @since 0.1.0
 */
import * as EngineCluster from "./EngineCluster.ts"
import * as Healing from "./internal/engineCluster/healing.ts"
import * as StateHash from "./internal/modelCheck/stateHash.ts"
import * as Symmetry from "./internal/modelCheck/symmetry.ts"
import * as Transitions from "./internal/modelCheck/transitions.ts"
import * as Script from "./Script.ts"

/**
 * The beginning of a cluster, and the events that may happen.
 *
 * @category models
 * @since 0.1.0
 */
export interface Configuration extends Partial<Omit<Transitions.Limits, "allowance">> {
  readonly name: string
  /** A short description. */
  readonly about: string
  /**
   * Commands of a script, without `> `. The unit of time is the heartbeat interval, which is half an election timeout.
   */
  readonly setup: ReadonlyArray<string>
  /** How often each event may happen before a state is reached. The default is 0. */
  readonly allowance: Partial<Transitions.Allowance>
}

/**
 * The limits of the search.
 *
 * @category models
 * @since 0.1.0
 */
export interface Bound {
  /** The largest number of different states. At least 1. */
  readonly states: number
  /** Recovery is checked in one of so many states, and never if this is 0. The default is 100. */
  readonly recoverFrom?: number
  /** The engine to check. The default is the real one. Tests of the checker pass one with a mistake. */
  readonly reduce?: EngineCluster.Reduce
  /** Is called with the progress after every 10,000 states. */
  readonly observe?: (progress: Progress) => void
}

/**
 * @category models
 * @since 0.1.0
 */
export interface Progress {
  /** The number of different states. */
  readonly states: number
  /** The number of checked steps between states. */
  readonly steps: number
  /** The number of events that lead to the farthest state. */
  readonly depth: number
  /** The number of states in which recovery was checked. */
  readonly recoveries: number
}

/**
 * The result of a search.
 *
 * @category models
 * @since 0.1.0
 */
export interface Report extends Progress {
  readonly name: string
  /** Whether all states within the bounds of the configuration were checked. */
  readonly isExhausted: boolean
  readonly counterexample: Counterexample | undefined
}

/**
 * The events that lead to a broken invariant.
 *
 * @category models
 * @since 0.1.0
 */
export interface Counterexample {
  /** The broken invariant. */
  readonly sentence: string
  /** The number of events after the setup. */
  readonly moves: number
  /** A script with the output of each command. No shorter one leads to this state. */
  readonly script: string
}

/** For each state, in the order in which they were found: the state before it, and the move that led to it. */
interface Ways {
  readonly parents: Array<number>
  readonly moves: Array<number>
}

/** A state whose moves have not been tried yet. */
interface Open {
  readonly world: Transitions.World
  readonly place: number
}

interface Search {
  readonly limits: Transitions.Limits
  readonly fixed: ReadonlySet<string>
  readonly bound: Bound
  readonly known: Set<number>
  readonly ways: Ways
  steps: number
  depth: number
  recoveries: number
  /** An invariant that broke during a recovery. The search goes on, because it may find a simpler counterexample. */
  unrecovered: Fault | undefined
}

/** A broken invariant. */
interface Fault {
  readonly sentence: string
  readonly from: number
  /** The move that broke it. Undefined if the state `from` does not recover. */
  readonly move: number | undefined
}

const never: Transitions.Allowance = {
  timeouts: 0,
  heartbeats: 0,
  losses: 0,
  repetitions: 0,
  crashes: 0,
  damages: 0,
  wipes: 0,
  proposals: 0,
  reads: 0,
  leaseReads: 0
}

const limitsOf = (
  {
    allowance,
    isOrdered = false,
    keepsSpent = false,
    maxFlights = 12,
    maxTerm = 6,
    readers = "leaders",
    wishes = []
  }: Configuration
): Transitions.Limits => ({
  allowance: { ...never, ...allowance },
  isOrdered,
  keepsSpent,
  maxFlights,
  maxTerm,
  readers,
  wishes
})

/**
 * The unit of time is half an election timeout. All nodes have the same election timeout, so that nothing is random.
 */
const opening = "settings electionTimeout=1 heartbeatInterval=0.5"

const linesOf = ({ setup }: Configuration): ReadonlyArray<string> => {
  const [first = "", ...rest] = setup
  return first.startsWith("settings") ? [`${opening}${first.slice("settings".length)}`, ...rest] : [opening, ...setup]
}

const scriptOf = (lines: ReadonlyArray<string>): string => lines.map((line) => `> ${line}\n`).join("")

const violationIn = (text: string): string | undefined => /^✗ .*$|^\S+ halts: .*$/m.exec(text)?.[0]

const messageOf = (cause: unknown): string => cause instanceof Error ? cause.message : String(cause)

/** Copies the cluster after the setup. A node that stops itself is an error, unless it has lost its disk. */
const observed = ({ cluster }: Script.Played): EngineCluster.Cluster =>
  EngineCluster.copy(cluster, undefined, (event) => {
    if (event._tag === "Halted" && !event.isWiped) throw new Error(`${event.node.id} halts: ${event.sentence}`)
  })

const setUp = (configuration: Configuration, reduce: EngineCluster.Reduce | undefined): Script.Played =>
  Script.play(scriptOf(linesOf(configuration)), reduce)

/** The nodes that are not interchangeable: those that a wish names, witnesses, and nodes with a priority. */
const named = ({ setup, wishes = [] }: Configuration): ReadonlySet<string> =>
  new Set([
    ...wishes.flatMap((wish) => wish.match(/\bn\d+\b/g) ?? []),
    ...setup.flatMap((line) => line.match(/\bn\d+(?=[*^])/g) ?? [])
  ])

/** Records a state. Returns its place if it is new. */
const find = (
  { fixed, known, limits, ways }: Search,
  world: Transitions.World,
  from: number,
  move: number
): number | undefined => {
  const flights = Transitions.openFlights(world)
  const number = StateHash.numberOf(Symmetry.make(world.cluster, fixed, flights), world.left, flights, limits.isOrdered)
  if (known.has(number)) return undefined
  known.add(number)
  ways.parents.push(from)
  ways.moves.push(move)
  return ways.parents.length - 1
}

/** Checks that the cluster recovers. Returns the error if it does not. */
const recover = (search: Search, { world }: Open): unknown => {
  const cluster = EngineCluster.copy(world.cluster)
  search.recoveries++
  try {
    Healing.checkRecovery(cluster, [...cluster.nodes.values()])
    return undefined
  } catch (cause) {
    return cause
  }
}

/** Tries all moves of a state. Adds new states to `next`. */
const expand = (search: Search, open: Open, next: Array<Open>): Fault | undefined => {
  const { bound: { recoverFrom = 100, states }, limits } = search
  const moves = Transitions.movesOf(limits, open.world)
  const isEnd = moves.length === 0 && !Transitions.isBeyond(limits, open.world)
  if (recoverFrom > 0 && (isEnd || open.place % recoverFrom === 0)) {
    const cause = recover(search, open)
    const fault = cause === undefined ? undefined : { sentence: messageOf(cause), from: open.place, move: undefined }
    if (cause instanceof Healing.Unhealed) return fault
    search.unrecovered ??= fault
  }
  for (const [place, move] of moves.entries()) {
    search.steps++
    let world
    try {
      world = Transitions.after(limits, open.world, move)
    } catch (cause) {
      return { sentence: messageOf(cause), from: open.place, move: place }
    }
    const found = search.known.size < states ? find(search, world, open.place, place) : undefined
    if (found !== undefined) next.push({ world, place: found })
  }
  return undefined
}

/** The moves that lead to a state. */
const wayTo = ({ moves, parents }: Ways, place: number): ReadonlyArray<number> => {
  const way: Array<number> = []
  for (let at = place; at > 0; at = parents[at] ?? 0) way.push(moves[at] ?? 0)
  return way.reverse()
}

/** Writes the way to a fault as a script. */
const narrate = (search: Search, configuration: Configuration, fault: Fault): Counterexample => {
  const { reduce } = search.bound
  const way = [...wayTo(search.ways, fault.from), ...fault.move === undefined ? [] : [fault.move]]
  const lines = [...linesOf(configuration)]
  let world = Transitions.begin(observed(setUp(configuration, reduce)), search.limits)
  for (const [step, place] of way.entries()) {
    const move = Transitions.movesOf(search.limits, world)[place]
    if (move === undefined) throw new Error("the way to a state is not the same twice")
    lines.push(...Transitions.tell(world, move))
    if (step < way.length - 1 || fault.move === undefined) world = Transitions.after(search.limits, world, move)
  }
  if (fault.move === undefined) lines.push("recover")
  const script = Script.run(`# ${configuration.name}: ${fault.sentence}\n${scriptOf(lines)}`, reduce)
  return { sentence: fault.sentence, moves: way.length, script }
}

/** The number of states between two reports of progress. */
const pace = 10_000

/**
 * Checks the states of a configuration, nearest first. Ends at the first broken invariant, at the limit of states, or
 * when all states were checked.
 *
 * @category testing
 * @since 0.1.0
 */
export const check = (configuration: Configuration, bound: Bound): Report => {
  const { name } = configuration
  const beginning = setUp(configuration, bound.reduce)
  const early = violationIn(beginning.text)
  if (early !== undefined) {
    const counterexample = { sentence: early, moves: 0, script: beginning.text }
    return { name, states: 0, steps: 0, depth: 0, recoveries: 0, isExhausted: false, counterexample }
  }
  const limits = limitsOf(configuration)
  const search: Search = {
    limits,
    fixed: named(configuration),
    bound,
    known: new Set(),
    ways: { parents: [], moves: [] },
    steps: 0,
    depth: 0,
    recoveries: 0,
    unrecovered: undefined
  }
  const first = Transitions.begin(observed(beginning), limits)
  find(search, first, 0, 0)
  const { fault, isExhausted } = look(search, { world: first, place: 0 })
  const counterexample = fault === undefined ? undefined : narrate(search, configuration, fault)
  return { ...progressOf(search), name, isExhausted: isExhausted && fault === undefined, counterexample }
}

const progressOf = ({ depth, known, recoveries, steps }: Search): Progress => ({
  states: known.size,
  steps,
  depth,
  recoveries
})

/** Searches level by level. */
const look = (search: Search, first: Open): { readonly fault: Fault | undefined; readonly isExhausted: boolean } => {
  const { bound, known } = search
  let looked = 0
  let level: Array<Open> = [first]
  while (level.length > 0) {
    const next: Array<Open> = []
    // `pop` frees each state as soon as it was checked, because states are large.
    for (let open = level.pop(); open !== undefined; open = level.pop()) {
      const fault = expand(search, open, next)
      if (fault !== undefined) return { fault, isExhausted: false }
      if (++looked % pace === 0) bound.observe?.(progressOf(search))
      if (known.size >= bound.states) return { fault: search.unrecovered, isExhausted: false }
    }
    if (next.length > 0) search.depth++
    level = next.reverse()
  }
  return { fault: search.unrecovered, isExhausted: true }
}
