/**
 * A simulated cluster under load with few faults. Complements random walks, which have many faults and commit little.
 *
 * As in the driver, a node handles all pending inputs in one step, with disk and state machine completions first.
 */
import { Engine, type Input, Membership, type Message, type Output, Settings, type State } from "effect-raft/engine"
import { SeededRandom } from "../../../../test/fixtures/SeededRandom.ts"

/** Called before every step of a node. */
export type Observe = (before: State.State, inputs: ReadonlyArray<Input.Input>) => void

interface Node {
  state: State.State
  messages: Array<Message.Message>
  /** Messages waiting for pending writes. */
  held: ReadonlyArray<Output.Send>
  /** The latest issued write and the last applied entry. */
  written: number
  applied: number
  taken: number | undefined
}

interface Cluster {
  readonly random: SeededRandom
  readonly nodes: ReadonlyMap<string, Node>
  readonly observe: Observe
  readonly areDisksNamed: boolean
  now: number
  handles: number
}

/**
 * Some runs use small limits, so that windows fill up and snapshots fall due. Others use limits that are never reached.
 */
const settingsOf = (random: SeededRandom): Settings.Settings => ({
  ...Settings.defaults,
  commitDelay: random.between(0, 10),
  ...(random.happens() && {
    maxEntriesPerMessage: random.between(2, 9),
    maxEntriesInFlight: random.between(4, 30),
    maxEntriesOutstanding: random.between(10, 40),
    maxEntriesApplying: random.between(3, 20)
  }),
  ...(random.happens() && { maxBytesInFlight: random.between(20, 200), maxBytesOutstanding: random.between(50, 500) }),
  ...(random.happens() && { snapshotEntries: random.between(10, 100), entriesKept: random.between(0, 20) })
})

const perform = (cluster: Cluster, node: Node, output: Output.Output): void => {
  if (output._tag === "Write") node.written = output.write
  if (output._tag === "Apply") node.applied = output.to
  if (output._tag === "RestoreSnapshot") node.applied = Math.max(node.applied, output.snapshot.index)
  if (output._tag === "TakeSnapshot") node.taken = output.index
  if (output._tag === "Send") {
    if (output.after > node.state.durability.persisted) node.held = [...node.held, output]
    else if (cluster.random.between(0, 500) > 0) cluster.nodes.get(output.to)?.messages.push(output.message)
  }
}

const received = ({ areDisksNamed, now }: Cluster, message: Message.Message): Input.Input => {
  const count = message._tag === "AppendEntries" ? message.last - message.previous.index : 0
  const disk = areDisksNamed ? { incarnation: Number(message.from.slice(1)) } : {}
  return { _tag: "Receive", now, message, batch: count > 0 ? -1 : undefined, bytes: 10 * count, ...disk }
}

/** A random subset of the pending inputs, to simulate slow disks and delayed messages. */
const gather = (cluster: Cluster, node: Node): ReadonlyArray<Input.Input> => {
  const { random, now } = cluster
  const { applied, durability, handed, role } = node.state
  const inputs: Array<Input.Input> = []
  if (node.written > durability.persisted && random.between(0, 4) > 0) {
    inputs.push({ _tag: "Persisted", now, write: random.between(durability.persisted + 1, node.written + 1) })
  }
  if (handed > applied && node.applied > applied && random.between(0, 4) > 0) {
    inputs.push({ _tag: "Applied", now, index: random.between(applied + 1, Math.min(node.applied, handed) + 1) })
  }
  if (node.taken !== undefined) inputs.push({ _tag: "SnapshotTaken", now, index: node.taken, size: 1, checksum: 0 })
  node.taken = undefined
  const messages = node.messages.splice(0, random.between(1, 6))
  inputs.push(...messages.map((message) => received(cluster, message)))
  if (role._tag === "Leader" && random.happens()) {
    const count = random.between(1, 6)
    inputs.push({ _tag: "Propose", now, batch: ++cluster.handles, count, bytes: random.between(0, 3) * 10 * count })
  }
  if (now >= Engine.deadline(node.state)) inputs.push({ _tag: "Timer", now })
  return inputs
}

const stepNode = (cluster: Cluster, node: Node): void => {
  const inputs = gather(cluster, node)
  cluster.observe(node.state, inputs)
  const [after, outputs] = Engine.stepAll(node.state, inputs)
  node.state = after
  for (const output of outputs) perform(cluster, node, output)
  const { persisted } = after.durability
  const free = node.held.filter((output) => output.after <= persisted)
  node.held = node.held.filter((output) => output.after > persisted)
  for (const { message, to } of free) cluster.nodes.get(to)?.messages.push(message)
}

/** Runs a cluster for the given number of steps and returns the number of committed entries. */
export const run = (seed: number, steps: number, observe: Observe): number => {
  const random = new SeededRandom(seed)
  const settings = settingsOf(random)
  const areDisksNamed = random.happens()
  const ids = Array.from({ length: random.between(1, 6) }, (_, i) => `n${i + 1}`)
  const priorities = random.between(0, 4) === 0
  const bootstrap = Membership.make(
    ids.map((id) => ({ id, address: id, ...(priorities && { priority: random.between(1, 3) }) }))
  )
  const started = ids.map((id, i): readonly [string, Node, ReadonlyArray<Output.Output>] => {
    const disk = areDisksNamed ? { incarnation: i + 1 } : {}
    const [state, outputs] = Engine.start({ id, settings, seed: seed + i, now: 0, bootstrap, ...disk })
    return [id, { state, messages: [], held: [], written: 0, applied: 0, taken: undefined }, outputs]
  })
  const nodes = new Map(started.map(([id, node]) => [id, node]))
  const cluster: Cluster = { random, nodes, observe, areDisksNamed, now: 0, handles: 0 }
  for (const [, node, outputs] of started) for (const output of outputs) perform(cluster, node, output)
  for (let step = 0; step < steps; step++) {
    cluster.now += random.between(0, 5)
    stepNode(cluster, random.pick(started)[1])
  }
  return Math.max(...started.map(([, { state }]) => state.commit))
}
