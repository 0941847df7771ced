/**
 * The steps of simulated nodes: feeds inputs to the engine and executes its outputs on disk, state machine and network.
 */
import type { Input, LogPosition, Output } from "effect-raft/engine"
import { Engine } from "effect-raft/engine"
import * as Realms from "effect-raft/shared/Realms"
import * as ClusterInvariants from "../../ClusterInvariants.ts"
import { type Cluster, introduce, link } from "./cluster.ts"
import * as Disk from "./disk.ts"
import * as EngineNode from "./engineNode.ts"
import * as Handshakes from "./handshakes.ts"
import { hold } from "./invariants/assertInvariant.ts"
import * as MembershipInvariants from "./invariants/membershipInvariants.ts"
import * as StateMachine from "./stateMachine.ts"

type Flight = EngineNode.Flight
type Node = EngineNode.Node

/** Replaces a node's disk and checks the stored state. */
export const store = (cluster: Cluster, node: Node, disk: Disk.Disk): void => {
  node.disk = disk
  node.stored = disk.stored
  ClusterInvariants.stored(cluster.history, node)
}

/** Returns the inputs that report a failed send to the sender. */
const unsent = (cluster: Cluster, { message, to }: Flight): ReadonlyArray<Input.Input> => {
  const { now } = cluster
  if (message._tag === "AppendEntries" && message.last > message.previous.index) {
    return [{ _tag: "Unsent", now, to, from: message.previous.index + 1 }]
  }
  return message._tag === "InstallSnapshot" && message.length > 0
    ? [{ _tag: "ChunkUnsent", now, to, offset: message.offset }]
    : []
}

/** Sends a message. If the network rejects the message, returns the inputs that notify the sender. */
const transmit = (cluster: Cluster, node: Node, held: Flight, isLate: boolean): ReadonlyArray<Input.Input> => {
  const flight = cluster.introductions === undefined ? held : { ...held, past: Engine.past(node.state) }
  const { message, to } = flight
  ClusterInvariants.released(cluster.history, node, message, cluster.nodes.get(to))
  if (message._tag === "VoteReply") ClusterInvariants.granted(node, message, to)
  const route = link(node.id, to)
  const isLost = cluster.cut.has(route) || cluster.blocked.has(route) ||
    cluster.introductions?.refused.has(route) === true
  if (!isLost) cluster.flights = [...cluster.flights, flight]
  cluster.observe({ _tag: "Sent", node, flight, isLate, isLost })
  return cluster.blocked.has(route) ? unsent(cluster, flight) : []
}

/** Sends a message. If the message depends on a write, holds it until that write is durable. */
const onSend = (cluster: Cluster, node: Node, output: Output.Send): ReadonlyArray<Input.Input> => {
  const flight = EngineNode.flightOf(node, output)
  if (output.after === 0) return transmit(cluster, node, flight, false)
  node.held = [...node.held, { ...flight, after: output.after }]
  return []
}

/** Runs the state machine up to an entry. Returns the inputs that report its progress to the engine. */
const runStateMachine = (cluster: Cluster, node: Node, upTo: LogPosition.Index): ReadonlyArray<Input.Input> => {
  const { now } = cluster
  const before = node.contents.length
  node.machine = StateMachine.run(node.machine, upTo, node.state.durability.persisted, EngineNode.restorable(node))
  node.contents = node.machine.contents
  const applied: ReadonlyArray<Input.Input> = node.contents.length > before
    ? [{ _tag: "Applied", now, index: node.contents.length }]
    : []
  return node.isSnapshotSlow ? applied : [...applied, ...finishSnapshot(cluster, node)]
}

/** Finishes the snapshot that the state machine is taking, if any. */
const finishSnapshot = (cluster: Cluster, node: Node): ReadonlyArray<Input.Input> => {
  if (node.machine.taking === undefined) return []
  const taken = StateMachine.writeDown(node.machine.taking, node.dialect)
  node.machine = { ...node.machine, taking: undefined }
  store(cluster, node, Disk.keep(node.disk, taken))
  const { checksum, index, size } = taken
  return [{ _tag: "SnapshotTaken", now: cluster.now, index, size, checksum }]
}

/** Executes the outputs of a step. Returns the inputs that follow immediately. */
export const perform = (
  cluster: Cluster,
  node: Node,
  outputs: ReadonlyArray<Output.Output>
): ReadonlyArray<Input.Input> => {
  const unsentInputs = outputs.flatMap((output): ReadonlyArray<Input.Input> => {
    if (output._tag === "Write") EngineNode.submit(node, output)
    if (output._tag === "Send") return onSend(cluster, node, output)
    const task = EngineNode.taskOf(node, output)
    if (task !== undefined) node.machine = StateMachine.enqueue(node.machine, task)
    return []
  })
  return node.isApplySlow ? unsentInputs : [...unsentInputs, ...runStateMachine(cluster, node, node.state.handed)]
}

/** Makes the writes up to `write` durable, and sends the messages that waited for them. */
const complete = (cluster: Cluster, node: Node, write: number): ReadonlyArray<Input.Input> => {
  store(cluster, node, Disk.persist(node.disk, write))
  const ready = node.held.filter((held) => held.after <= write)
  node.held = node.held.filter((held) => held.after > write)
  const unsentInputs = ready.flatMap((held) => transmit(cluster, node, held, node.isDiskSlow))
  return [{ _tag: "Persisted", now: cluster.now, write }, ...unsentInputs]
}

/** Runs the engine. If it throws, halts the node and returns undefined. */
const tryStep = (
  cluster: Cluster,
  node: Node,
  inputs: ReadonlyArray<Input.Input>
): ReadonlyArray<Output.Output> | undefined => {
  try {
    const [after, outputs] = cluster.reduce(node.state, inputs)
    const before = node.state
    node.state = after
    if (cluster.introductions !== undefined && Handshakes.isDue(before, after)) introduce(cluster, node)
    return outputs
  } catch (error) {
    node.isUp = false
    node.held = []
    store(cluster, node, Disk.crash(node.disk, 0))
    ClusterInvariants.died(cluster.history, node.id)
    const sentence = Realms.messageOf(error)
    cluster.observe({ _tag: "Halted", node, sentence, isWiped: cluster.history.wiped.has(node.id) })
    return undefined
  }
}

/** Checks that the node's version can read the format of every membership in its log. */
const checkFormat = ({ introductions }: Cluster, { id, state: { log } }: Node): void => {
  if (introductions?.formats.get(id) !== 0) return
  const found = [log.boundary, ...log.memberships].find(({ membership }) => membership.format !== undefined)
  hold("a node stores only formats that it can read", found === undefined, () => `entry ${found?.index} on ${id}`)
}

/**
 * Runs one step of a node with `inputs`. If the outputs produce new inputs, such as `Persisted`, runs further steps.
 */
export const take = (cluster: Cluster, node: Node, inputs: ReadonlyArray<Input.Input>): void => {
  const before = node.state
  const allOutputs: Array<Output.Output> = []
  let waiting = inputs
  while (waiting.length > 0 && node.isUp) {
    for (const input of waiting) ClusterInvariants.asked(cluster.history, node.id, input)
    const previous = node.state
    const outputs = tryStep(cluster, node, waiting)
    if (outputs === undefined) break
    MembershipInvariants.checkUnknownDisks(cluster.history.changes, previous, waiting, node.state)
    allOutputs.push(...outputs)
    waiting = perform(cluster, node, outputs)
    ClusterInvariants.stepped(cluster.history, cluster.nodes, node, outputs)
    checkFormat(cluster, node)
    if (!node.isDiskSlow && node.disk.waiting.length > 0) {
      waiting = [...waiting, ...complete(cluster, node, node.state.durability.issued)]
    }
  }
  cluster.observe({ _tag: "Moved", node, before, inputs, outputs: allOutputs })
}

/** Returns the input for a message that arrives at a node. */
export const received = (cluster: Cluster, node: Node, flight: Flight): Input.Input =>
  EngineNode.received(node, flight, cluster.now, ++cluster.arrivals)

/** Delivers messages to a node in one step. They are lost if the node is down. */
export const deliver = (cluster: Cluster, to: LogPosition.NodeId, flights: ReadonlyArray<Flight>): void => {
  cluster.flights = cluster.flights.filter((flight) => !flights.includes(flight))
  const node = cluster.nodes.get(to)
  if (node?.isUp === true) take(cluster, node, flights.map((flight) => received(cluster, node, flight)))
}

/** Fires a node's timer at the current time. */
export const timer = (cluster: Cluster, node: Node): void => take(cluster, node, [{ _tag: "Timer", now: cluster.now }])

/** Completes a slow disk's writes up to `write`. */
export const persist = (cluster: Cluster, node: Node, write: number): void => {
  if (write > node.state.durability.persisted) take(cluster, node, complete(cluster, node, write))
}

/** Makes a slow state machine apply entries up to `index`. */
export const applied = (cluster: Cluster, node: Node, index: LogPosition.Index): void => {
  const inputs = runStateMachine(cluster, node, index)
  if (inputs.length > 0) take(cluster, node, inputs)
}

/** Blocks a state machine, as if it needed a newer application version, or unblocks it. */
export const block = (cluster: Cluster, node: Node, isBlocked: boolean): void => {
  node.isApplySlow = isBlocked
  take(cluster, node, [{ _tag: "Applied", now: cluster.now, index: node.state.applied, isBlocked }])
  if (!isBlocked) applied(cluster, node, node.state.handed)
}

/** Completes a slow state machine's snapshot. */
export const taken = (cluster: Cluster, node: Node): void => {
  const inputs = finishSnapshot(cluster, node)
  if (inputs.length > 0) take(cluster, node, inputs)
}

/** Fails a slow state machine's snapshot. */
export const untaken = (cluster: Cluster, node: Node): void => {
  const index = node.machine.taking?.length
  if (index === undefined) return
  node.machine = { ...node.machine, taking: undefined }
  take(cluster, node, [{ _tag: "SnapshotTaken", now: cluster.now, index, size: 0, checksum: 0, isFailed: true }])
}

/** Delivers messages and their replies for at most `rounds` rounds. Returns whether none are left. */
export const settle = (cluster: Cluster, rounds: number): boolean => {
  for (let round = 0; round < rounds && cluster.flights.length > 0; round++) deliverRound(cluster)
  return cluster.flights.length === 0
}

/** Delivers the messages currently in flight, one at a time. */
export const deliverRound = (cluster: Cluster): void => {
  for (const flight of cluster.flights) deliver(cluster, flight.to, [flight])
}
