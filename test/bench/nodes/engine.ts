/**
 * Benchmarks the engine alone: several nodes in one thread, without I/O.
 *
 *     node engine.ts <proposals per round> <milliseconds> [nodes] [initial entries]
 *
 * As in the driver, one step handles all of a node's pending inputs: the progress of its disk and state machine, and
 * the received messages. Writes and applies complete instantly here. Payloads never enter the engine.
 */
import { Engine, type Input, Membership, type Message, type Output, Settings, type State } from "effect-raft/engine"

const commandBytes = 16

interface Node {
  state: State.State
  /** The pending inputs. */
  inputs: Array<Input.Input>
  /** The latest durable write, applied index and snapshot index; 0 once reported to the engine. */
  written: number
  applied: number
  taken: number
}

const [perRound = 1, milliseconds = 1000, members = 3, entries = 0] = process.argv.slice(2).map(Number)
const ids = Array.from({ length: members }, (_, i) => `n${i + 1}`)
const nodes = new Map<string, Node>()
let now = 0
let committed = 0

const deliver = (to: string, message: Message.Message): void => {
  const node = nodes.get(to)
  const hasEntries = message._tag === "AppendEntries" && message.last > message.previous.index
  const bytes = hasEntries ? (message.last - message.previous.index) * (commandBytes + 1) : 0
  node?.inputs.push({ _tag: "Receive", now, message, batch: hasEntries ? -1 : undefined, bytes })
}

const perform = (node: Node, output: Output.Output): void => {
  switch (output._tag) {
    case "Write":
      node.written = output.write
      return
    case "Send":
      // Writes are instantly durable, so no message has to wait for one.
      return deliver(output.to, output.message)
    case "Apply":
      node.applied = output.to
      return
    case "TakeSnapshot":
      node.taken = output.index
      return
    case "Resolved":
      committed += output.to - output.from + 1
  }
}

/** All inputs since the last step, in the order that the engine requires. */
const gather = (node: Node): ReadonlyArray<Input.Input> => {
  const inputs: Array<Input.Input> = []
  if (node.written > 0) inputs.push({ _tag: "Persisted", now, write: node.written })
  if (node.applied > 0) inputs.push({ _tag: "Applied", now, index: node.applied })
  if (node.taken > 0) inputs.push({ _tag: "SnapshotTaken", now, index: node.taken, size: 1, checksum: 0 })
  for (const input of node.inputs) inputs.push(input)
  if (now >= Engine.deadline(node.state)) inputs.push({ _tag: "Timer", now })
  return inputs
}

const step = (node: Node): void => {
  const inputs = gather(node)
  node.inputs = []
  node.written = 0
  node.applied = 0
  node.taken = 0
  const [after, outputs] = Engine.stepAll(node.state, inputs)
  node.state = after
  for (const output of outputs) perform(node, output)
}

/** Steps the nodes until no messages are pending. */
const settle = (): void => {
  let isQuiet = false
  while (!isQuiet) {
    isQuiet = true
    for (const node of nodes.values()) {
      if (node.inputs.length === 0) continue
      step(node)
      isQuiet = false
    }
  }
}

const bootstrap = Membership.make(ids.map((id) => ({ id, address: id })))
ids.forEach((id, i) => {
  const [state, outputs] = Engine.start({ id, settings: Settings.defaults, seed: i + 1, now, bootstrap })
  const node: Node = { state, inputs: [], written: 0, applied: 0, taken: 0 }
  nodes.set(id, node)
  for (const output of outputs) perform(node, output)
})

/** Fires due timers until a leader has committed its log. */
const elect = (): Node => {
  while (true) {
    now += 10
    for (const node of nodes.values()) if (node.written > 0 || now >= Engine.deadline(node.state)) step(node)
    settle()
    const leader = [...nodes.values()].find(({ state }) => state.role._tag === "Leader")
    if (leader !== undefined && leader.state.commit === leader.state.log.last) return leader
  }
}

const leader = elect()
let batch = 0

const round = (count = perRound): void => {
  now += 0.01
  batch++
  leader.inputs.push({ _tag: "Propose", now, batch, count, bytes: count * (commandBytes + 1) })
  settle()
}

/** The number of rounds between clock reads. */
const roundsPerCheck = Math.max(1, Math.floor(4096 / perRound))

/** Proposals per second of this thread's CPU time, which other processes do not affect. */
const runFor = (length: number): number => {
  const elapsed = () => {
    const { system, user } = process.threadCpuUsage(start)
    return (system + user) / 1000
  }
  const start = process.threadCpuUsage()
  const before = committed
  while (elapsed() < length) for (let count = 0; count < roundsPerCheck; count++) round()
  return 1000 * (committed - before) / elapsed()
}

while (leader.state.log.last < entries) round(1000)
runFor(milliseconds / 2)
console.log(JSON.stringify({ perSecond: Math.round(runFor(milliseconds)) }))
