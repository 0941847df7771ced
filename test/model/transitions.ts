/**
 * The model checker's moves: the events that can happen next in a cluster.
 *
 * Each move corresponds to one or two script commands, so the path to a state can be replayed.
 */
import * as EngineCluster from "@effect-raft/testing/EngineCluster"
import { Engine, Log, Membership } from "effect-raft/engine"
import * as Requests from "../../packages/testing/src/internal/engineCluster/requests.ts"
import { commands } from "../../packages/testing/src/internal/script/commands.ts"
import { type Arguments, parseArguments } from "../../packages/testing/src/internal/script/notation.ts"
import * as StaleMessages from "./staleMessages.ts"

type Cluster = EngineCluster.Cluster
type Node = EngineCluster.Node
type Flight = EngineCluster.Flight

/** The maximum number of events of each kind on the path to a state. Other events are unlimited. */
export interface Allowance {
  /** Election timeouts of followers and candidates. */
  readonly timeouts: number
  /** Heartbeat timeouts of leaders. */
  readonly heartbeats: number
  readonly losses: number
  /** Messages that arrive twice. */
  readonly repetitions: number
  readonly crashes: number
  /** Corruptions that remove the last entries from a stopped node's disk. The node detects the loss. */
  readonly damages: number
  /** Stopped nodes that restart with an empty disk. */
  readonly wipes: number
  readonly proposals: number
  /** Proposals that a follower has forwarded. The leader vouches for them with commit notices. */
  readonly forwarded: number
  /** Reads on leaders, or on all nodes if `readers` is `all`. */
  readonly reads: number
  readonly leaseReads: number
  /** Reports that a leader is down, or a follower beside a member that cannot lead. A report may be false. */
  readonly hints: number
}

/** The bounds of the search. */
export interface Limits {
  readonly allowance: Allowance
  /** Operator requests as script commands, with `?` for any leader. Each happens at most once. */
  readonly wishes: ReadonlyArray<string>
  readonly readers: "leaders" | "all"
  /** A state is checked but not expanded if a term exceeds `maxTerm` or the messages in flight exceed `maxFlights`. */
  readonly maxTerm: number
  readonly maxFlights: number
  /** Whether each link is FIFO. */
  readonly isOrdered: boolean
  /** Whether stale replies are delivered. A reply is stale if its receiver no longer waits for it. */
  readonly keepsSpent: boolean
}

/**
 * A search state. `left` holds the remaining allowance for each element of `kinds`. The last element of `left` is a bit
 * set of the operator requests (`wishes`) that have not been sent yet.
 */
export interface World {
  readonly cluster: Cluster
  readonly left: ReadonlyArray<number>
  /** Stale messages. They stay on the network, because scripts refer to messages by position. */
  readonly stale: ReadonlyArray<Flight>
}

/** The messages that may still have an effect. */
export const openFlights = ({ cluster: { flights }, stale }: World): ReadonlyArray<Flight> =>
  stale.length === 0 ? flights : flights.filter((flight) => !stale.includes(flight))

const kinds = [
  "timeouts",
  "heartbeats",
  "losses",
  "repetitions",
  "crashes",
  "damages",
  "wipes",
  "proposals",
  "forwarded",
  "reads",
  "leaseReads",
  "hints"
] as const satisfies ReadonlyArray<keyof Allowance>

const requestsSlot = kinds.length

export const initial = (cluster: Cluster, { allowance, keepsSpent, wishes }: Limits): World => ({
  cluster,
  left: [...kinds.map((kind) => allowance[kind]), 2 ** wishes.length - 1],
  stale: keepsSpent ? [] : StaleMessages.find(cluster, [])
})

export type Move =
  | { readonly _tag: "Deliver" | "Repeat" | "Lose"; readonly flight: Flight }
  | { readonly _tag: "Timeout" | "Restart" | "Wipe" | "Propose" | "Forward"; readonly node: Node }
  | { readonly _tag: "Hint"; readonly node: Node; readonly peer: string }
  | { readonly _tag: "Damage"; readonly node: Node; readonly from: number }
  | { readonly _tag: "Persist"; readonly node: Node; readonly write: number }
  | { readonly _tag: "Crash"; readonly node: Node; readonly keeping: number }
  | { readonly _tag: "Read"; readonly node: Node; readonly isLease: boolean }
  | { readonly _tag: "AdminRequest"; readonly node: Node; readonly index: number; readonly command: string }

const isLeader = ({ state }: Node): boolean => state.role._tag === "Leader"

const leftOf = ({ left }: World, kind: keyof Allowance): number => left[kinds.indexOf(kind)] ?? 0

/**
 * Whether a node suspects that its leader is down, or the allowance has `hints` left. If neither is true, leases cannot
 * affect elections.
 */
export const hasHints = (world: World): boolean =>
  leftOf(world, "hints") > 0 || [...world.cluster.nodes.values()].some(({ state }) => state.suspect !== undefined)

const addNetworkMoves = (
  { isOrdered }: Limits,
  world: World,
  flights: ReadonlyArray<Flight>,
  moves: Array<Move>
): void => {
  const { cluster: { nodes } } = world
  const links = new Set<string>()
  for (const flight of flights) {
    if (leftOf(world, "losses") > 0) moves.push({ _tag: "Lose", flight })
    if (nodes.get(flight.to)?.isUp !== true) continue
    const link = EngineCluster.link(flight.message.from, flight.to)
    if (isOrdered && links.has(link)) continue
    links.add(link)
    moves.push({ _tag: "Deliver", flight })
    if (leftOf(world, "repetitions") > 0) moves.push({ _tag: "Repeat", flight })
  }
}

const addDiskMoves = (world: World, node: Node, moves: Array<Move>): void => {
  const { disk: { waiting }, state: { durability: { issued, persisted } } } = node
  if (waiting.length > 1) moves.push({ _tag: "Persist", node, write: persisted + 1 })
  if (waiting.length > 0) moves.push({ _tag: "Persist", node, write: issued })
  if (leftOf(world, "crashes") === 0) return
  for (let keeping = 0; keeping <= waiting.length; keeping++) moves.push({ _tag: "Crash", node, keeping })
}

const addStoppedNodeMoves = (world: World, node: Node, moves: Array<Move>): void => {
  moves.push({ _tag: "Restart", node })
  if (leftOf(world, "wipes") > 0) moves.push({ _tag: "Wipe", node })
  if (leftOf(world, "damages") === 0) return
  const { boundary, entries } = node.stored
  for (let from = entries.length; from > (boundary?.index ?? 0); from--) moves.push({ _tag: "Damage", node, from })
}

const addRequestMoves = ({ readers, wishes }: Limits, world: World, node: Node, moves: Array<Move>): void => {
  if (readers === "all" || isLeader(node)) {
    if (leftOf(world, "reads") > 0) moves.push({ _tag: "Read", node, isLease: false })
    if (leftOf(world, "leaseReads") > 0) moves.push({ _tag: "Read", node, isLease: true })
  }
  if (!isLeader(node)) return
  if (leftOf(world, "proposals") > 0) moves.push({ _tag: "Propose", node })
  if (leftOf(world, "forwarded") > 0) moves.push({ _tag: "Forward", node })
  const open = world.left[requestsSlot] ?? 0
  for (const [index, command] of wishes.entries()) {
    if ((open & (1 << index)) !== 0) moves.push({ _tag: "AdminRequest", node, index, command })
  }
}

/** The peers whose being down matters to a node: its leader, or the followers for which a member waits. */
const watchedBy = ({ id, state: { leader, log, role } }: Node): ReadonlyArray<string> => {
  if (role._tag !== "Leader") return leader === undefined || leader === id ? [] : [leader]
  const membership = Log.membership(log)
  const electable = role.progress.map((each) => each.id).filter((each) => Membership.mayLead(membership, each))
  return electable.length < role.progress.length ? electable : []
}

/** Whether the state exceeds the bounds. */
export const exceedsBounds = ({ maxFlights, maxTerm }: Limits, world: World): boolean =>
  openFlights(world).length > maxFlights || [...world.cluster.nodes.values()].some(({ state }) => state.term > maxTerm)

/** Returns all moves of a state, in a deterministic order. */
export const movesOf = (limits: Limits, world: World): ReadonlyArray<Move> => {
  const { cluster: { nodes } } = world
  const flights = openFlights(world)
  const moves: Array<Move> = []
  if (exceedsBounds(limits, world)) return moves
  addNetworkMoves(limits, world, flights, moves)
  for (const node of nodes.values()) {
    if (!node.isUp) {
      addStoppedNodeMoves(world, node, moves)
      continue
    }
    if (leftOf(world, isLeader(node) ? "heartbeats" : "timeouts") > 0) moves.push({ _tag: "Timeout", node })
    if (leftOf(world, "hints") > 0) { for (const peer of watchedBy(node)) moves.push({ _tag: "Hint", node, peer }) }
    addDiskMoves(world, node, moves)
    addRequestMoves(limits, world, node, moves)
  }
  return moves
}

/** Returns the part of the allowance that a move consumes. */
const costOf = (move: Move): keyof Allowance | undefined => {
  switch (move._tag) {
    case "Repeat":
      return "repetitions"
    case "Lose":
      return "losses"
    case "Timeout":
      return isLeader(move.node) ? "heartbeats" : "timeouts"
    case "Crash":
      return "crashes"
    case "Damage":
      return "damages"
    case "Wipe":
      return "wipes"
    case "Propose":
      return "proposals"
    case "Forward":
      return "forwarded"
    case "Hint":
      return "hints"
    case "Read":
      return move.isLease ? "leaseReads" : "reads"
    default:
      return undefined
  }
}

const consume = ({ left }: World, move: Move): ReadonlyArray<number> => {
  if (move._tag === "AdminRequest") return left.with(requestsSlot, (left[requestsSlot] ?? 0) & ~(1 << move.index))
  const kind = costOf(move)
  if (kind === undefined) return left
  const index = kinds.indexOf(kind)
  return left.with(index, (left[index] ?? 0) - 1)
}

const without = (flights: ReadonlyArray<Flight>, flight: Flight): ReadonlyArray<Flight> =>
  flights.filter((each) => each !== flight)

const addressedTo = (command: string, { id }: Node): string => command.replace("?", id)

/** A cache of parsed commands, because each is run many times. */
const parsed = new Map<string, Arguments>()

const command = (cluster: Cluster, line: string): void => {
  const args = parsed.get(line) ?? parseArguments(line)
  parsed.set(line, args)
  const [name = "", ...words] = args.words
  const run = commands[name]
  if (run === undefined) throw new Error(`unknown command ${name}`)
  const context = { cluster, held: [], plan: undefined, isQuiet: true, print: () => {}, describe: () => "" }
  run(context, { words, options: args.options })
}

const act = (cluster: Cluster, node: Node, move: Exclude<Move, { readonly flight: Flight }>): void => {
  switch (move._tag) {
    case "Timeout":
      cluster.now = Math.max(cluster.now, Engine.deadline(node.state))
      return EngineCluster.timer(cluster, node)
    case "Restart":
      return EngineCluster.restart(cluster, node)
    case "Wipe":
      return EngineCluster.wipe(cluster, node)
    case "Damage":
      return EngineCluster.damage(cluster, node, move.from)
    case "Persist":
      return EngineCluster.persist(cluster, node, move.write)
    case "Crash":
      return EngineCluster.crash(cluster, node, move.keeping)
    case "Propose":
      return EngineCluster.take(cluster, node, [Requests.proposal(cluster, node, 1)])
    case "Forward":
      return EngineCluster.take(cluster, node, [Requests.forwarded(cluster, node, 1)])
    case "Read":
      return EngineCluster.take(cluster, node, [Requests.read(cluster, move.isLease)])
    case "Hint":
      return EngineCluster.take(cluster, node, [{ _tag: "Timer", now: cluster.now, peerDown: move.peer }])
    case "AdminRequest":
      return command(cluster, addressedTo(move.command, node))
  }
}

/** Returns the state after a move. Throws if the move violates an invariant. */
export const after = ({ keepsSpent }: Limits, world: World, move: Move): World => {
  const left = consume(world, move)
  const ended = (cluster: Cluster): World => ({
    cluster,
    left,
    stale: keepsSpent ? world.stale : StaleMessages.find(cluster, world.stale)
  })
  if (move._tag === "Lose") {
    return {
      cluster: { ...world.cluster, flights: without(world.cluster.flights, move.flight) },
      left,
      stale: world.stale
    }
  }
  if ("flight" in move) {
    const cluster = EngineCluster.copy(world.cluster, move.flight.to)
    if (move._tag === "Repeat") cluster.flights = [...cluster.flights, { ...move.flight }]
    EngineCluster.deliver(cluster, move.flight.to, [move.flight])
    return ended(cluster)
  }
  // Copy all nodes for an operator request, because its script command can change any of them.
  const cluster = EngineCluster.copy(world.cluster, move._tag === "AdminRequest" ? undefined : move.node.id)
  act(cluster, EngineCluster.nodeOf(cluster, move.node.id), move)
  return ended(cluster)
}

/** Returns the selector for a message in a script. */
const nameOf = ({ cluster: { flights } }: World, flight: Flight): string => {
  const { message: { _tag, from }, to } = flight
  const alike = flights.filter((each) => each.message.from === from && each.to === to && each.message._tag === _tag)
  const index = alike.length === 1 ? "" : ` ${alike.indexOf(flight) + 1}`
  return `${EngineCluster.link(from, to)} ${_tag}${index}`
}

/** Returns the script commands for a move. */
export const toCommands = (world: World, move: Move): ReadonlyArray<string> => {
  switch (move._tag) {
    case "Deliver":
      return [`deliver ${nameOf(world, move.flight)}`]
    case "Lose":
      return [`drop ${nameOf(world, move.flight)}`]
    case "Repeat": {
      const name = nameOf(world, move.flight)
      return [`duplicate ${name}`, `deliver ${/ \d+$/.test(name) ? name : `${name} 1`}`]
    }
    case "Persist":
      return [`persist ${move.node.id} ${move.write}`]
    case "Crash":
      return [`crash ${move.node.id} keeping ${move.keeping}`]
    case "Damage":
      return [`damage ${move.node.id} from ${move.from}`]
    case "Forward":
      return [`propose ${move.node.id} forwarded`]
    case "Read":
      return [`read ${move.node.id}${move.isLease ? " by lease" : ""}`]
    case "Hint":
      return [`report ${move.peer} down to ${move.node.id}`]
    case "AdminRequest":
      return [addressedTo(move.command, move.node)]
    default:
      return [`${move._tag.toLowerCase()} ${move.node.id}`]
  }
}
